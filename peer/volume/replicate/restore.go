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
	err := c.inPlace(ctx, volume, func(p *paths.Place) error {
		if is, _, err := conditionOf(p); is != whole {
			return err
		}
		return inRoot(p.Root, p.Beside(copyDir), func(root *os.Root) (err error) {
			past, err = snapshot.Past(root)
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
	return aside.Beside(files, as), err
}

// Restore gives the empty volume as the data that another volume had at a moment, of which this node has a copy. The copy stays
// as it is, and can be brought up to date meanwhile. The caller must have made the volume that [Copies.Beside] returns.
func (c *Copies) Restore(ctx context.Context, volume, as string, at time.Time) error {
	ctx, end := c.cfg.Turns.Take(ctx, as)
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
	has, err := p.Has()
	if err != nil {
		return err
	}
	if has != paths.None || !p.IsEmpty(p.Beside(copyDir)) || len(to.Writers) > 0 {
		return fmt.Errorf("volume %s has data already, or is in use", as)
	}
	err = fill(ctx, p, source, at)
	return errors.Join(err, erase.Tree(erase.Scratch, p.Root, p.Beside(copyDir)))
}

// fill gives an empty volume what the copy of another one had at a moment.
func fill(ctx context.Context, p, source *paths.Place, at time.Time) error {
	dir := p.Beside(copyDir)
	if err := errors.Join(erase.Tree(erase.Scratch, p.Root, dir), p.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	err := paths.Between(filepath.Join(source.Name(), source.Beside(copyDir)), filepath.Join(p.Name(), dir), func(above *os.Root, from, to string) error {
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
	if err := snapshot.Settle(all); err != nil {
		return err
	}
	if err := s.Rewind(at); err != nil {
		return err
	}
	if err := put([]*paths.Place{p}, all); err != nil {
		return err
	}
	return p.Keep()
}
