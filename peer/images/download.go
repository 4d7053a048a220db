package images

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	retryDelay  = time.Second // after a transfer broke, or while the sources are busy
	maxFailures = 5           // attempts in a row that get no further than an earlier one, before giving up
)

// errBusy means that the source node is at its limit of concurrent image transfers.
var errBusy = errors.New("the node is busy sending images to other nodes")

// A brokenError is a failure of the connection or of the source. Only after such an error can another attempt succeed.
type brokenError struct{ error }

func (e brokenError) Unwrap() error { return e.error }

// A download gets one image from other nodes into a file, and from there into the engine.
type download struct {
	images  *Images
	sources []Source // all have the same image; the first one is asked next
	path    string   // of the file
	skip    int      // how many of the lowest layers the engine has
	tell    func(string)

	furthest int64 // the largest size that the file has had
	failures int   // attempts in a row in which it did not get larger than that
}

// run tries the sources in turn until the engine has the image, and returns its local ID.
func (d *download) run(ctx context.Context) (localID string, err error) {
	defer func() {
		if err != nil {
			time.AfterFunc(partRetention, d.images.removeStaleParts)
		}
	}()

	for {
		source := d.sources[0]
		localID, err := d.attempt(ctx, source)
		if err == nil {
			return localID, nil
		}
		if IsFull(context.Cause(ctx)) {
			_ = os.Remove(d.path) // the transfer was canceled for its disk space; if this fails, removeStaleParts tries again
		}
		if ctx.Err() != nil {
			return "", ctx.Err()
		}

		err = fmt.Errorf("cannot get the image from node %s: %w", d.images.cfg.NameOf(source.Node), err)
		if !d.prepareRetry(ctx, err) {
			return "", err
		}
		d.images.cfg.Log.WithError(err).WithField("image", source.ID).Info("image transfer did not complete, trying again")
	}
}

// prepareRetry adjusts the download after an attempt has failed with err, and reports whether another attempt can succeed.
func (d *download) prepareRetry(ctx context.Context, err error) bool {
	source := d.sources[0]
	switch {
	case errors.Is(err, runtime.ErrNeedsAllLayers) && d.skip > 0:
		d.skip = 0
		return true
	case errors.Is(err, runtime.ErrOtherImage), errors.Is(err, runtime.ErrIncomplete):
		d.sources = d.sources[1:]
		return len(d.sources) > 0
	case errors.Is(err, errBusy):
		d.tell("waiting for " + d.images.cfg.NameOf(source.Node) + ", which is busy sending images to other nodes")
	case errors.As(err, new(brokenError)):
		d.failures++
	default: // the fault is on this node, such as a full disk
		return false
	}
	if d.failures >= maxFailures {
		return false
	}

	d.sources = append(d.sources[1:], source)
	timing.Sleep(ctx, retryDelay)
	return true
}

// attempt gets the archive from one source, and loads it into the engine. It keeps the file only if the next attempt can resume it.
func (d *download) attempt(ctx context.Context, source Source) (localID string, err error) {
	if err := os.MkdirAll(d.images.cfg.Dir, 0o700); err != nil {
		return "", err
	}
	file, err := os.OpenFile(d.path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return "", err
	}
	defer file.Close()

	tell := func(detail string) { d.tell(detail + " from " + d.images.cfg.NameOf(source.Node)) }
	size, err := d.receive(ctx, file, source, tell)
	if errors.Is(err, errBusy) || errors.As(err, new(brokenError)) {
		return "", err
	}
	defer func() { _ = os.Remove(d.path) }() // if that fails, removeStaleParts tries again
	if err != nil {
		return "", err
	}

	tell("unpacking " + api.Bytes(size).String())
	return d.images.loadImage(ctx, source.ID, file)
}

// receive downloads the archive into file, resuming after the bytes that file has already. It returns the size of the archive.
func (d *download) receive(ctx context.Context, file *os.File, source Source, tell func(string)) (size int64, err error) {
	sum := sha256.New()
	have, err := io.Copy(sum, file)
	if err != nil {
		return 0, err
	}

	stream, err := d.images.cfg.Tunnel.Open(ctx, source.Node, frameLimits, fetchProtocol)
	if err != nil {
		return 0, brokenError{err}
	}
	defer stream.Bind(ctx)(&err)
	response, err := request(stream, fetchRequest{ID: source.ID, Have: have, Sum: hex.EncodeToString(sum.Sum(nil)), Skip: d.skip})
	if err != nil {
		return 0, err
	}

	if response.From != have {
		if err := file.Truncate(0); err != nil {
			return 0, err
		}
		have = 0
	}

	expected := source.Size
	if response.Size > 0 {
		expected = response.Size
	}
	if err := d.images.WithRoom(ctx, func() error { return checkRoom(d.images.cfg.Dir, expected-have) }); err != nil {
		return 0, err
	}
	return d.copyFrames(d.images.writerWithRoom(ctx, file), have, stream, func(size int64) { tell(progress(size, expected)) })
}

// checkRoom fails if the directory is known to have fewer bytes free than needed.
func checkRoom(dir string, needed int64) error {
	if room, err := disk.RoomAt(dir); err == nil && room.Free < needed {
		return noRoomError{fmt.Errorf("directory %s has only %s free, and the image needs %s", dir, api.Bytes(room.Free), api.Bytes(needed))}
	}
	return nil
}

// request asks the source for an archive, and returns its response unless that is a refusal.
func request(stream *p2p.Stream, q fetchRequest) (response fetchResponse, err error) {
	if err := stream.Send(q); err != nil {
		return response, brokenError{err}
	}

	_ = stream.SetReadDeadline(time.Now().Add(idleTimeout))
	err = stream.Receive(&response)
	switch {
	case err != nil:
		return response, brokenError{err}
	case response.Busy:
		return response, errBusy
	case response.Error != "":
		return response, brokenError{fmt.Errorf("%.300s", response.Error)}
	}
	return response, nil
}

// copyFrames appends the frames of stream to file, which has that size, and returns its new size. It calls report at intervals.
func (d *download) copyFrames(file io.WriterAt, size int64, stream *p2p.Stream, report func(size int64)) (int64, error) {
	var reported time.Time
	for {
		_ = stream.SetReadDeadline(time.Now().Add(idleTimeout))
		frame, err := stream.NextBytes()
		if err != nil {
			return size, brokenError{err}
		}
		if len(frame) == 0 { // an empty frame ends the archive
			return size, nil
		}

		if _, err := file.WriteAt(frame, size); err != nil {
			return size, err
		}
		size += int64(len(frame))
		if size > d.furthest {
			d.furthest = size
			d.failures = 0
		}

		if time.Since(reported) >= progressInterval {
			reported = time.Now()
			report(size)
		}
	}
}

// progress returns the progress message of a transfer. It stops at 99%, since an archive is a little larger than its image.
func progress(have, size int64) string {
	return fmt.Sprintf("%d%% of %s", min(99, 100*have/max(1, size)), api.Bytes(size))
}
