package paths

import (
	"cmp"
	"context"
	"errors"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/runtime"
)

// Recovering wraps an engine so that a volume is not reported as lost when a crash during [Parent.Swap] has left its directory under a
// temporary name. That can happen on a file system that cannot exchange two names atomically.
type Recovering struct{ runtime.FilesDriver }

// VolumeFiles implements runtime.FilesDriver. If the volume's directory is missing, it recovers an interrupted swap and asks again.
func (r Recovering) VolumeFiles(ctx context.Context, name string) (runtime.VolumeFiles, error) {
	files, err := r.FilesDriver.VolumeFiles(ctx, name)
	if !errors.Is(err, runtime.ErrNoDirectory) {
		return files, err
	}
	if err := dirsync.RecoverSwap(cmp.Or(files.BoundDir(), files.Dir)); err != nil {
		return files, err
	}
	return r.FilesDriver.VolumeFiles(ctx, name)
}
