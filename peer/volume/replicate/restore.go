package replicate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volume/aside"
	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// Past returns the moments of a volume that [Copies.Restore] can bring back on this node, the oldest first. Without a copy, there
// are none.
func (c *Copies) Past(ctx context.Context, volume string) ([]time.Time, error) {
	var past []time.Time
	err := c.withParent(ctx, volume, func(p *paths.Parent) error {
		if is, _, err := statusOf(p); is != complete {
			return err
		}
		return withRoot(p.Root, p.Sibling(replicaDir), func(root *os.Root) (err error) {
			past, err = snapshot.List(root)
			return err
		})
	})
	if errors.Is(err, runtime.ErrNoVolume) {
		return nil, nil
	}
	return past, err
}

// Beside returns a volume with the name as whose data will be on the same disk as those of another volume.
func (c *Copies) Beside(ctx context.Context, volume, as string) (api.Volume, error) {
	files, err := c.cfg.Engine.VolumeFiles(ctx, volume)
	return aside.OnSameDisk(files, as), err
}

// Restore gives the empty volume as the data that another volume had at a moment, of which this node has a copy. The copy stays
// as it is, and can be brought up to date meanwhile. The caller must have made the volume that [Copies.Beside] returns.
func (c *Copies) Restore(ctx context.Context, volume, as string, at time.Time) error {
	ctx, end := c.cfg.Turns.Acquire(ctx, as)
	defer end()
	from, err := c.cfg.Engine.VolumeFiles(ctx, volume)
	if err != nil {
		return err
	}
	to, err := c.cfg.Engine.VolumeFiles(ctx, as)
	if err != nil {
		return err
	}
	source, err := paths.Open(from.Dir)
	if err != nil {
		return err
	}
	defer source.Close()
	p, err := paths.Open(to.Dir)
	if err != nil {
		return err
	}
	defer p.Close()
	has, err := p.Content()
	if err != nil {
		return err
	}
	if has != paths.Empty || !p.IsEmpty(p.Sibling(replicaDir)) || len(to.Writers) > 0 {
		return fmt.Errorf("volume %s has data already, or is in use", as)
	}
	err = restoreInto(ctx, p, source, at)
	return errors.Join(err, erase.Tree(erase.Scratch, p.Root, p.Sibling(replicaDir)))
}

// restoreInto gives an empty volume what the copy of another one had at a moment.
func restoreInto(ctx context.Context, p, source *paths.Parent, at time.Time) error {
	dir := p.Sibling(replicaDir)
	if err := errors.Join(erase.Tree(erase.Scratch, p.Root, dir), p.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	err := paths.InCommonRoot(filepath.Join(source.Name(), source.Sibling(replicaDir)), filepath.Join(p.Name(), dir), func(above *os.Root, from, to string) error {
		return snapshot.Clone(ctx, above, from, to)
	})
	if err != nil {
		return err
	}
	s, err := openStore(p, ctx.Err)
	if err != nil {
		return err
	}
	all := []*snapshot.Store{s}
	defer closeAll(all)
	if err := snapshot.CommitOrAbort(all); err != nil {
		return err
	}
	if err := s.Rollback(at); err != nil {
		return err
	}
	if err := installTrees([]*paths.Parent{p}, all); err != nil {
		return err
	}
	return p.MarkForeign()
}
