package images

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime"
)

// Load gives the engine an image that a client sends, see api.Service. The image is removed once no job needs it.
func (i *Images) Load(ctx context.Context, load api.ImageLoad, archive io.Reader) error {
	file, err := identity.CreateSpool(i.cfg.Dir, "the image")
	if err != nil {
		return err
	}
	defer file.Close()

	id := load.ID
	to := i.writerWithRoom(ctx, file)
	if api.IsFilesImage(load.Image) {
		id, err = packFiles(to, load.Image, i.cfg.Arch, archive)
	} else {
		_, err = io.Copy(io.NewOffsetWriter(to, 0), archive)
	}
	if err != nil {
		return err
	}

	// The hash of files omits their times and most owners, so a second upload must not replace what other projects mount.
	if api.IsFilesImage(load.Image) {
		if present, err := i.cfg.Engine.FindImage(ctx, load.Image); err == nil && !present.Incomplete {
			return nil
		}
	}

	localID, err := i.loadImage(ctx, id, file.File)
	if errors.Is(err, runtime.ErrOtherImage) {
		return api.Errorf(api.Invalid, "%.300s", err).WithHint("to create the archive, run: docker save ID")
	}
	if errors.Is(err, runtime.ErrNeedsAllLayers) {
		return api.Errorf(api.Invalid, "the archive of image %s was rejected: %.300s", load.Image, err).
			WithHint("send the archive with all its layers")
	}
	if err != nil {
		return fmt.Errorf("the import of image %s failed: %w", load.Image, err)
	}
	return i.cfg.Engine.NameImage(ctx, runtime.Image{ID: localID, OtherIDs: []string{id}}, load.Image)
}
