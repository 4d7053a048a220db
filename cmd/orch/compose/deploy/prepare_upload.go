package deploy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/runtime/oci"
)

// An uploader distributes images and directories from this machine to all nodes.
type uploader struct {
	site     *site
	engine   engine
	observer Observer
	report   output.Reporter
}

// distributeTree distributes a directory that a service mounts read-only to all nodes, as an image. If this machine is a node, the
// image is imported with the docker command; otherwise the directory is uploaded as an archive.
func (u *uploader) distributeTree(ctx context.Context, c console.Client, t compose.Tree, service string) error {
	if !u.site.remote {
		if err := u.engine.importTree(ctx, t); err != nil {
			return err
		}
	}
	return u.distribute(ctx, c, t.Image, "the files that "+service+" mounts",
		func() error { return upload(ctx, c, api.ImageLoad{Image: t.Image}, t.Archive) })
}

// distributeImage distributes the image that was built for a service to all nodes.
func (u *uploader) distributeImage(ctx context.Context, c console.Client, image, service string) error {
	return u.distribute(ctx, c, image, "the image of "+service, func() error {
		id, err := u.engine.imageID(ctx, image)
		if err != nil {
			return err
		}

		load := api.ImageLoad{Image: image, ID: id}
		if u.uploadNewLayers(ctx, c, load) {
			return nil
		}
		return upload(ctx, c, load, func(w io.Writer) error { return u.engine.run(ctx, nil, w, "save", id) })
	})
}

// uploadNewLayers tries to upload only the image layers that the connected node lacks, and reports whether it succeeded. It
// returns false if the node has none of the layers or cannot reuse them. Errors are dropped, because the caller
// then uploads the whole image.
func (u *uploader) uploadNewLayers(ctx context.Context, c console.Client, load api.ImageLoad) bool {
	present, total, err := u.presentLayers(ctx, c, load.ID)
	if err != nil || present == 0 {
		return false
	}

	file, err := os.CreateTemp("", "orch-image-")
	if err != nil {
		return false
	}
	defer file.Close()
	_ = os.Remove(file.Name()) // so that nothing is left if the command is killed

	archive, err := u.engine.saveTo(ctx, load.ID, file)
	if err != nil {
		return false
	}
	if err := uploadSkippingLayers(ctx, c, load, archive, present); err == nil {
		return true
	}

	// After a reverted change, the node has every layer. It may have received the top layer from another node with different compression,
	// though, so retry with that layer included.
	if present == total && total > 1 {
		if err := uploadSkippingLayers(ctx, c, load, archive, total-1); err == nil {
			return true
		}
	}

	u.report.Notef("%s could not reuse its existing layers; uploading the whole image", u.site.connected.Name)
	return false
}

// presentLayers returns how many of a local image's layers the connected node already has, counting from the base layer, and the total
// number of layers.
func (u *uploader) presentLayers(ctx context.Context, c console.Client, id string) (present, total int, err error) {
	content, err := u.engine.imageContent(ctx, id)
	if err != nil {
		return 0, 0, err
	}

	layers, err := c.CountImageLayers(ctx, api.ImageLayers{Layers: content.Layers})
	return layers.Present, len(content.Layers), err
}

// uploadSkippingLayers uploads an image archive, omitting the given number of base layers.
func uploadSkippingLayers(ctx context.Context, c console.Client, load api.ImageLoad, archive *oci.Archive, count int) error {
	partial, _, err := archive.WithoutLayers(count)
	if err != nil {
		return err
	}
	return upload(ctx, c, load, func(w io.Writer) error {
		_, err := io.Copy(w, partial)
		return err
	})
}

// distribute asks the connected node to send an image to all other nodes. If that node lacks the image, as when deploying from a laptop,
// distribute calls upload first. Only a failed upload is an error, because the other nodes can fetch the image later. The description
// identifies the image in messages.
func (u *uploader) distribute(ctx context.Context, c console.Client, image, description string, upload func() error) error {
	push := api.ImagePush{Image: image, Temporary: true}
	pushErr := u.observer.Waiter(c, noTimeout).PushImage(ctx, push, description)
	if u.needsUpload(pushErr) {
		u.report.Notef("sending %s to %s", description, u.site.connected.Name)
		if err := upload(); err != nil {
			return err
		}
		pushErr = u.observer.Waiter(c, noTimeout).PushImage(ctx, push, description)
	}

	if pushErr != nil {
		u.report.Notef("Some nodes do not have %s yet and will download on demand", description)
	}
	return nil
}

// needsUpload reports whether this machine has to upload an image to the connected node. pushErr is the result of asking that node to send
// the image to the other nodes, which it can do only if it has the image.
func (u *uploader) needsUpload(pushErr error) bool {
	if pushErr == nil {
		return false
	}
	if api.CodeOf(pushErr) == api.ImageNotFound {
		return true
	}
	// An exit status means that the push ran and some nodes did not receive the image, so an upload would not help. After any other error
	// the image may be missing, unless this machine is the node itself.
	return u.site.remote && !isExitStatus(pushErr)
}

// upload streams the archive produced by the write function to the connected node, which loads it as an image.
func upload(ctx context.Context, c console.Client, load api.ImageLoad, write func(io.Writer) error) error {
	r, w := io.Pipe()
	defer r.Close()
	written := make(chan error, 1)
	go func() {
		err := write(w)
		written <- err
		w.CloseWithError(err)
	}()

	// Wait for the first byte before sending the request.
	archive := bufio.NewReader(r)
	if _, err := archive.Peek(1); err != nil { // docker save can take longer to begin than the node would wait
		return fmt.Errorf("cannot create the archive: %w", err)
	}

	loadErr := c.LoadImage(ctx, load, archive)

	// If producing the archive failed, report that as the cause.
	select {
	case writeErr := <-written:
		if writeErr != nil {
			return fmt.Errorf("cannot create the archive: %w", writeErr)
		}
	default: // the writer has not finished
	}
	return loadErr
}
