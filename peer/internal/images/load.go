package images

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// minFreeDisk is how many bytes must stay free on the node's disk while a client uploads an image.
const minFreeDisk = 128 << 20

// Load gives the engine an image that a client sends, see api.ImageLoader. The image is removed once no job needs it.
func (i *Images) Load(ctx context.Context, load api.ImageLoad, archive io.Reader) error {
	if err := os.MkdirAll(i.cfg.Dir, 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(i.cfg.Dir, "sent-")
	if err != nil {
		return err
	}
	defer file.Close()
	if err := os.Remove(file.Name()); err != nil { // so nothing is left if the agent is killed
		return err
	}
	id, to := load.ID, diskLimitWriter{file, i.cfg.Dir}
	if api.IsFilesImage(load.Image) {
		id, err = packFiles(to, load.Image, i.cfg.Arch, archive)
	} else {
		_, err = io.Copy(io.NewOffsetWriter(to, 0), archive)
	}
	if err != nil {
		return err
	}
	localID, err := i.cfg.Engine.LoadImage(ctx, id, file)
	if errors.Is(err, runtime.ErrOtherImage) {
		return api.Errorf(api.Invalid, "%.300s", err).WithHint("docker save ID writes the archive")
	}
	if err != nil {
		return fmt.Errorf("load %s: %w", load.Image, err)
	}
	return i.cfg.Engine.NameImage(ctx, runtime.Image{ID: localID}, load.Image)
}

// diskLimitWriter writes to a file in dir, and fails before that fills the disk.
type diskLimitWriter struct {
	file *os.File
	dir  string
}

func (s diskLimitWriter) WriteAt(b []byte, at int64) (int, error) {
	if free, err := freeDisk(s.dir); err == nil && free < minFreeDisk {
		return 0, api.Errorf(api.TooLarge, "the image does not fit on the node's disk: after %s of it, %s has only %s free",
			api.Bytes(at), s.dir, api.Bytes(free))
	}
	return s.file.WriteAt(b, at)
}
