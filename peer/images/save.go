package images

import (
	"context"
	"io"
	"time"

	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime/oci"
)

// savedRetention is how long a saved archive is kept after its last use, for the next node of the same push.
const savedRetention = 10 * time.Second

// An outgoingArchive is what this node sends for one request.
type outgoingArchive struct {
	io.ReadCloser
	size int64 // if layers were left out; otherwise 0, since the engine does not announce it
}

// A savedArchive is the archive of an image in a temporary file. Layers can only be left out of a file, since the list of them comes last.
// Saving takes most of the time of a small transfer, so all receivers share the file.
type savedArchive struct {
	ready chan struct{} // closed when the next three fields are set
	file  *identity.Spool
	table *oci.Archive
	err   error
	users int // guarded by Images.mu
}

// openArchive opens an archive of the image id without its lowest skip layers. If that fails, as on a full disk, it opens the whole
// image, which the engine streams.
func (i *Images) openArchive(ctx context.Context, id string, skip int) (outgoingArchive, error) {
	if skip > 0 {
		archive, err := i.openPartial(ctx, id, skip)
		if err == nil || ctx.Err() != nil {
			return archive, err
		}
		i.cfg.Log.WithError(err).WithField("image", id).Warn("cannot skip the layers that the other node already has; sending the whole image")
	}

	whole, err := i.cfg.Engine.SaveImage(ctx, id)
	return outgoingArchive{ReadCloser: whole}, err
}

func (i *Images) openPartial(ctx context.Context, id string, skip int) (outgoingArchive, error) {
	saved, release := i.useSaved(ctx, id)
	select {
	case <-saved.ready:
	case <-ctx.Done():
		release()
		return outgoingArchive{}, ctx.Err()
	}
	if saved.err != nil {
		release()
		return outgoingArchive{}, saved.err
	}

	partial, size, err := saved.table.WithoutLayers(skip)
	if err != nil {
		release()
		return outgoingArchive{}, err
	}
	return outgoingArchive{releasingReader{partial, release}, size}, nil
}

// useSaved returns the shared archive of the image id, and begins to save it if there is none. The caller calls release when it is done.
func (i *Images) useSaved(ctx context.Context, id string) (saved *savedArchive, release func()) {
	i.mu.Lock()
	defer i.mu.Unlock()

	saved = i.saved[id]
	if saved == nil {
		saved = &savedArchive{ready: make(chan struct{})}
		i.saved[id] = saved
		go func() {
			defer close(saved.ready)
			saved.err = i.save(context.WithoutCancel(ctx), id, saved) // other receivers may still wait when the first has given up
		}()
	}

	saved.users++
	return saved, func() { time.AfterFunc(savedRetention, func() { i.dropUser(id, saved) }) }
}

// dropUser deletes a saved archive once nobody uses it.
func (i *Images) dropUser(id string, saved *savedArchive) {
	i.mu.Lock()
	saved.users--
	isUnused := saved.users == 0
	if isUnused {
		delete(i.saved, id)
	}
	i.mu.Unlock()

	<-saved.ready
	if isUnused && saved.file != nil {
		_ = saved.file.Close() // the file has no name, so closing deletes it
	}
}

// save sets the file and the table of to.
func (i *Images) save(ctx context.Context, id string, to *savedArchive) error {
	ctx, cancel := context.WithTimeout(ctx, idleTimeout)
	defer cancel()
	archive, err := i.cfg.Engine.SaveImage(ctx, id)
	if err != nil {
		return err
	}
	defer archive.Close()

	file, err := identity.CreateSpool(i.cfg.Dir, "the image")
	if err != nil {
		return err
	}
	size, err := io.CopyBuffer(io.NewOffsetWriter(file, 0), archive, make([]byte, frameSize))
	if err == nil {
		to.table, err = oci.ReadArchive(file, size)
	}
	if err != nil {
		_ = file.Close() // frees the disk at once
		return err
	}

	to.file = file
	return nil
}

// A releasingReader calls a function when it is closed.
type releasingReader struct {
	io.Reader
	release func()
}

func (r releasingReader) Close() error {
	r.release()
	return nil
}
