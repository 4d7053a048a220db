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

// viewsDir is the directory with all views of replicas. It lies next to runtime.EngineVolume, which every engine has, so that a view can
// outlive its replica.
const viewsDir = "orch-views"

// ErrNoReplica says that this node has no complete replica of a volume.
var ErrNoReplica = errors.New("this node has no complete copy")

// View creates read-only trees of this node's replicas of the volumes, all at the same instant, for tasks to mount. It returns their
// directories by volume. Nobody may write to them. They do not change until DropViews removes them, or View is called again with the same
// name.
func (rep *Replicator) View(ctx context.Context, name string, volumes []string) (dirs map[string]string, err error) {
	p, err := rep.openViews(ctx)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	rep.changing.Lock()
	defer rep.changing.Unlock()
	if err := erase.Tree(erase.Scratch, p.Root, path.Join(viewsDir, name)); err != nil {
		return nil, err
	}
	dirs = map[string]string{}
	for _, volume := range volumes {
		dir := path.Join(viewsDir, name, volume)
		if err := rep.view(ctx, volume, p, dir); err != nil {
			return nil, errors.Join(fmt.Errorf("volume %s: %w", volume, err), erase.Tree(erase.Scratch, p.Root, path.Join(viewsDir, name)))
		}
		dirs[volume] = filepath.Join(p.Name(), dir, snapshot.Tree)
	}
	return dirs, nil
}

// view creates a view of one volume's replica in the new directory dir of p.
func (rep *Replicator) view(ctx context.Context, volume string, p *paths.Parent, dir string) error {
	from, err := rep.replicaRoot(ctx, volume)
	if err != nil {
		return err
	}
	if from == nil {
		return ErrNoReplica
	}
	s, err := snapshot.Open(from, ctx.Err)
	if err != nil {
		return errors.Join(err, from.Close())
	}
	defer s.Close()
	if err := p.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	to, err := p.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer to.Close()
	switch err := s.View(to); {
	case errors.Is(err, snapshot.ErrIncomplete):
		return ErrNoReplica
	case errors.Is(err, syscall.EXDEV):
		return errors.New("tasks cannot read the copy: the volume is backed by a directory on a different disk from Docker's volumes")
	default:
		return err
	}
}

// openViews opens the directory that contains viewsDir. The caller must close it.
func (rep *Replicator) openViews(ctx context.Context) (*paths.Parent, error) {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, runtime.EngineVolume)
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", runtime.EngineVolume, err)
	}
	return paths.Open(files.Dir)
}

// DropViews removes the views for which keep returns false, given their name and creation time. some is false only if no view is left.
func (rep *Replicator) DropViews(ctx context.Context, keep func(name string, made time.Time) bool) (some bool, err error) {
	p, err := rep.openViews(ctx)
	if err != nil {
		return true, err
	}
	defer p.Close()
	all, err := fs.ReadDir(p.FS(), viewsDir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	for _, one := range all {
		info, failure := one.Info()
		if failure == nil && keep(one.Name(), info.ModTime()) {
			some = true
		} else if failure := erase.Tree(erase.Scratch, p.Root, path.Join(viewsDir, one.Name())); failure != nil {
			some, err = true, errors.Join(err, failure)
		}
	}
	return some || err != nil, err
}
