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

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// viewsDir has the views of copies that tasks read. It lies beside a volume that every engine has, so a view outlives its copy.
const viewsDir = "orch-views"

// ErrNoCopy is returned by View if this node has no whole copy of a volume.
var ErrNoCopy = errors.New("this node has no whole copy")

// View makes views of this node's copies of volumes, all as of one moment, and returns their directories by volume. Nobody may
// write to them. They stand still until DropViews removes them, or View is called with the same name again.
func (c *Copies) View(ctx context.Context, name string, volumes []string) (dirs map[string]string, err error) {
	p, err := c.openViews(ctx)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	c.changing.Lock()
	defer c.changing.Unlock()
	if err := erase.Tree(erase.Scratch, p.Root, path.Join(viewsDir, name)); err != nil {
		return nil, err
	}
	dirs = map[string]string{}
	for _, volume := range volumes {
		dir := path.Join(viewsDir, name, volume)
		if err := c.view(ctx, volume, p, dir); err != nil {
			return nil, errors.Join(fmt.Errorf("volume %s: %w", volume, err), erase.Tree(erase.Scratch, p.Root, path.Join(viewsDir, name)))
		}
		dirs[volume] = filepath.Join(p.Name(), dir, snapshot.Tree)
	}
	return dirs, nil
}

// view makes a view of one copy in a new directory.
func (c *Copies) view(ctx context.Context, volume string, p *paths.Parent, dir string) error {
	from, err := c.root(ctx, volume)
	if err != nil {
		return err
	}
	if from == nil {
		return ErrNoCopy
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
		return ErrNoCopy
	case errors.Is(err, syscall.EXDEV):
		return errors.New("it stands for a directory, and the copy of that is on another disk than the volumes of the engine: tasks cannot read it")
	default:
		return err
	}
}

// openViews opens the place that has viewsDir.
func (c *Copies) openViews(ctx context.Context) (*paths.Parent, error) {
	files, err := c.cfg.Engine.VolumeFiles(ctx, runtime.EngineVolume)
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", runtime.EngineVolume, err)
	}
	return paths.Open(files.Dir)
}

// DropViews removes the views that keep does not want, by their names and when they were made. Some is false if none is left.
func (c *Copies) DropViews(ctx context.Context, keep func(name string, made time.Time) bool) (some bool, err error) {
	p, err := c.openViews(ctx)
	if err != nil {
		return true, err
	}
	defer p.Close()
	all, err := fs.ReadDir(p.FS(), viewsDir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	for _, one := range all {
		info, fault := one.Info()
		if fault == nil && keep(one.Name(), info.ModTime()) {
			some = true
		} else if fault := erase.Tree(erase.Scratch, p.Root, path.Join(viewsDir, one.Name())); fault != nil {
			some, err = true, errors.Join(err, fault)
		}
	}
	return some || err != nil, err
}
