package copies

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/carry/place"
	"github.com/exitae337/orchestergo/peer/carry/tree"
	"github.com/exitae337/orchestergo/peer/copies/store"
	"github.com/exitae337/orchestergo/runtime"
)

// Moment returns the moment that the copies of volumes on this node show, or zero if one of them is not whole. The volumes are
// all those of a load.
func (c *Copies) Moment(ctx context.Context, volumes []string) (at time.Time, err error) {
	roots, err := c.roots(ctx, volumes)
	if err != nil || len(roots) == 0 {
		return at, err
	}
	defer closeRoots(roots)
	return store.Moment(roots)
}

// Take makes the copies of a load plain volumes that tasks can use, and returns the moment that they show. No node can bring
// them up to date any more. If this fails, or the node dies, Moment still returns the moment, and Take can be called again.
// That is so until a task has changed the data.
func (c *Copies) Take(ctx context.Context, volumes []string) (at time.Time, err error) {
	volumes = slices.Sorted(slices.Values(volumes))
	_, end := c.turns(ctx, volumes) // a home that comes back has to wait
	defer end()
	if at, err = c.Moment(ctx, volumes); err != nil {
		return at, err
	}
	if at.IsZero() {
		return at, fmt.Errorf("this node has no whole copy of %s", strings.Join(volumes, ", "))
	}
	var places []*place.Place
	var all []*store.Store
	defer func() {
		closeAll(all)
		for _, p := range places {
			_ = p.Close()
		}
	}()
	for _, name := range volumes {
		files, err := c.cfg.Engine.VolumeFiles(ctx, name)
		if err != nil {
			return at, err
		}
		p, err := place.Open(files.Dir)
		if err != nil {
			return at, err
		}
		places = append(places, p)
		if has, err := p.Has(); err != nil {
			return at, err
		} else if has == place.None && len(files.Writers) > 0 {
			return at, fmt.Errorf("container %s uses volume %s", strings.Join(files.Writers, ", "), name)
		}
		s, err := openStore(p, ctx.Err)
		if err != nil {
			return at, err
		}
		all = append(all, s)
	}
	c.changing.RLock()
	defer c.changing.RUnlock()
	if err := store.Settle(all); err != nil {
		return at, err
	}
	return at, put(places, all)
}

// put puts the trees of copies in the places of their volumes.
func put(places []*place.Place, all []*store.Store) error {
	var rest []int // that an earlier call has not put there
	for i, p := range places {
		has, err := p.Has()
		if err != nil {
			return err
		}
		if has == place.Left {
			continue
		}
		rest = append(rest, i)
		if !all[i].Detached() {
			if err := all[i].Arrange(); err != nil {
				return err
			}
		}
	}
	for _, i := range rest {
		if err := all[i].Detach(); err != nil {
			return err
		}
		if err := places[i].Put(path.Join(places[i].Beside(copyDir), store.Whole)); err != nil {
			return err
		}
	}
	return nil
}

// Drop forgets the copy of a volume, which the engine is about to delete.
func (c *Copies) Drop(ctx context.Context, volume string) error {
	_, end := c.cfg.Turns.Take(ctx, volume)
	defer end()
	files, err := c.cfg.Engine.VolumeFiles(ctx, volume)
	if errors.Is(err, runtime.ErrNoVolume) {
		return nil
	}
	if err != nil {
		return err
	}
	p, err := place.Open(files.Dir)
	if err != nil {
		return err
	}
	return errors.Join(p.RemoveAll(p.Beside(copyDir)), p.Close())
}

// SetAside is for a node that was the home of a volume before another one took over, with the copy of the moment taken. If
// something was written after that, the data become those of a new volume with the name as, which the engine notes with life,
// and kept is true. In both cases, the volume can have a copy then. SetAside can be called again after an error.
func (c *Copies) SetAside(ctx context.Context, volume, as string, life int64, taken time.Time) (kept bool, err error) {
	_, end := c.cfg.Turns.Take(ctx, volume)
	defer end()
	files, err := c.cfg.Engine.VolumeFiles(ctx, volume)
	if err != nil {
		return false, err
	}
	if len(files.Writers) > 0 {
		return false, fmt.Errorf("container %s still uses volume %s", strings.Join(files.Writers, ", "), volume)
	}
	v, err := openVolume(files)
	if err != nil {
		return false, err
	}
	defer v.close()
	has, err := v.place.Has()
	if err != nil || has == place.Left {
		return false, err
	}
	if has == place.None { // perhaps since an earlier call has got so far
		aside, err := c.cfg.Engine.VolumeFiles(ctx, as)
		if errors.Is(err, runtime.ErrNoVolume) {
			return false, nil
		}
		return err == nil && aside.Made == life, err
	}
	if same, err := v.wasSent(taken); err != nil || same {
		return false, errors.Join(err, v.place.Leave(v.place.Data))
	}
	if _, err := c.cfg.Engine.MakeVolume(ctx, beside(files, as), life); err != nil {
		return false, err
	}
	to, err := c.cfg.Engine.VolumeFiles(ctx, as)
	if err != nil {
		return false, err
	}
	return true, between(files.Dir, to.Dir, func(above *os.Root, from, to string) error { // all at once
		return errors.Join(tree.Swap(above, from, to), tree.Sync(above))
	})
}
