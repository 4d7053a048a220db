package paths

import (
	"cmp"
	"context"
	"errors"

	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/runtime"
)

// Recovering is an engine that does not take the directory of a volume for lost if a crash in [Parent.Swap] has left it under
// another name. That can happen on a file system that cannot exchange two names at once.
type Recovering struct{ runtime.FilesDriver }

// VolumeFiles is that of runtime.FilesDriver.
func (r Recovering) VolumeFiles(ctx context.Context, name string) (runtime.VolumeFiles, error) {
	files, err := r.FilesDriver.VolumeFiles(ctx, name)
	if !errors.Is(err, runtime.ErrNoDirectory) {
		return files, err
	}
	if err := dirsync.RecoverSwap(cmp.Or(files.Stands(), files.Dir)); err != nil {
		return files, err
	}
	return r.FilesDriver.VolumeFiles(ctx, name)
}
