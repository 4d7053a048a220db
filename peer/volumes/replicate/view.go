package replicate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// viewsDir is the directory with all views of copies. It lies next to runtime.EngineVolume, which every engine has, so that a view can
// outlive its copy.
const viewsDir = "orch-views"

// ErrNoCopy says that this node has no complete copy of a volume.
var ErrNoCopy = errors.New("this node has no complete copy")

// View creates read-only trees of this node's copies for tasks to mount, and returns their directories by volume.
// The trees are all taken at the same instant, and must not be written to. They last until DropViews removes them, or
// View is called again with the same name.
func (rep *Replicator) View(ctx context.Context, name string, volumes []string) (dirs map[string]string, err error) {
	parent, err := rep.openViews(ctx)
	if err != nil {
		return nil, err
	}
	defer parent.Close()

	rep.changing.Lock()
	defer rep.changing.Unlock()
	if err := removeView(parent, name); err != nil {
		return nil, err
	}

	dirs = map[string]string{}
	for _, volume := range volumes {
		dir := path.Join(viewsDir, name, volume)
		if err := rep.createView(ctx, volume, parent, dir); err != nil {
			cleanupErr := removeView(parent, name)
			return nil, errors.Join(fmt.Errorf("volume %s: %w", volume, err), cleanupErr)
		}
		dirs[volume] = filepath.Join(parent.Name(), dir, snapshot.Tree)
	}
	return dirs, nil
}

func removeView(parent *paths.Parent, name string) error {
	return erase.Tree(erase.Scratch, parent.Root, path.Join(viewsDir, name))
}

// createView creates a read-only snapshot of a volume's copy for a task to mount, in the new directory dir below
// parent.
func (rep *Replicator) createView(ctx context.Context, volume string, parent *paths.Parent, dir string) error {
	volumeCopy, err := rep.openCopy(ctx, volume)
	if err != nil {
		return err
	}
	store, err := snapshot.Open(volumeCopy, ctx.Err)
	if err != nil {
		return errors.Join(err, volumeCopy.Close())
	}
	defer store.Close()

	if err := parent.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	target, err := parent.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer target.Close()

	err = store.View(target)
	if errors.Is(err, snapshot.ErrIncomplete) {
		return ErrNoCopy
	}
	if errors.Is(err, syscall.EXDEV) {
		return errors.New("tasks cannot read the copy: the volume is backed by a directory on a different disk from Docker's volumes")
	}
	return err
}

// openViews opens the directory that contains viewsDir. The caller must close it.
func (rep *Replicator) openViews(ctx context.Context) (*paths.Parent, error) {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, runtime.EngineVolume)
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", runtime.EngineVolume, err)
	}
	return paths.Open(files.Dir)
}

// DropViews removes the read-only snapshots that [Replicator.View] has created, except those for which keep returns true.
// It reports whether any may remain, which is always the case after an error.
func (rep *Replicator) DropViews(ctx context.Context, keep func(name string, made time.Time) bool) (mayRemain bool, err error) {
	parent, err := rep.openViews(ctx)
	if err != nil {
		return true, err
	}
	defer parent.Close()

	views, errs := fs.ReadDir(parent.FS(), viewsDir)
	if errors.Is(errs, fs.ErrNotExist) {
		return false, nil
	}

	// View must not recreate a view between the call of keep and the removal.
	rep.changing.RLock()
	defer rep.changing.RUnlock()

	// After any other error, continue with the views that could be listed.
	kept := 0
	for _, view := range views {
		info, err := view.Info()
		if err == nil && keep(view.Name(), info.ModTime()) {
			kept++
			continue
		}
		if err := removeView(parent, view.Name()); err != nil {
			errs = errors.Join(errs, err)
		}
	}

	if errs != nil {
		return true, errs
	}
	return kept > 0, nil
}
