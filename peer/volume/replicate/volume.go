package replicate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/mounts"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// Known is what the cluster knows of a volume of which this node is to have a copy.
type Known struct {
	Node   string    // the name of this node
	Life   int64     // of the record of the copy
	Tenure string    // is another one whenever a failover or a person has chosen the home
	Left   time.Time // when tasks left the volume of this node; zero if it never was the home
}

func (c *Copies) known(volume string) Known {
	if c.cfg.Known == nil {
		return Known{}
	}
	return c.cfg.Known(volume)
}

// inPlace calls do with the place of a volume.
func (c *Copies) inPlace(ctx context.Context, volume string, do func(*paths.Place) error) error {
	files, err := c.cfg.Engine.VolumeFiles(ctx, volume)
	if err != nil {
		return err
	}
	p, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer p.Close()
	return do(p)
}

// inRoot calls do with the directory dir below root.
func inRoot(root *os.Root, dir string, do func(*os.Root) error) error {
	below, err := root.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer below.Close()
	return do(below)
}

// condition says how far the copy beside a volume is.
type condition int

const (
	absent     condition = iota
	unfinished           // it never was whole
	whole
	spent // its files have become those of the volume, or have gone
)

// conditionOf says how far the copy beside a volume is, and which moment it shows or has shown. A copy whose names cannot be read
// counts as whole.
func conditionOf(p *paths.Place) (is condition, at time.Time, err error) {
	err = inRoot(p.Root, p.Beside(copyDir), func(root *os.Root) error {
		var unreadable error
		switch at, unreadable = snapshot.Moment([]*os.Root{root}); {
		case at.IsZero() && unreadable == nil:
			is = unfinished
		case snapshot.Spent(root):
			is = spent
		default:
			is = whole
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return absent, at, nil
	}
	return is, at, err
}

// volume returns the place of a volume that has no data, so that a copy can be beside it. It makes the volume if there is none.
func (c *Copies) volume(ctx context.Context, v api.Volume, home peer.ID) (p *paths.Place, made int64, err error) {
	name := v.Source
	if !api.ValidVolumeName(name) {
		return nil, 0, fmt.Errorf("%.80q is not the name of a volume", name)
	}
	life, err := c.takes(name, home)
	if err != nil {
		return nil, 0, err
	}
	known := c.known(name)
	files, err := c.cfg.Engine.VolumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoDirectory) && c.notedLife(name) == fmt.Sprint(known.Life) { // a new one would fill another disk, and vanish below the mount
		return nil, 0, fmt.Errorf("%w: mount its disk; or orch volume rm %s --node %s gives that copy up", err, name, known.Node)
	}
	if errors.Is(err, runtime.ErrNoVolume) {
		if _, err = c.cfg.Engine.MakeVolume(ctx, v, life); err == nil {
			files, err = c.cfg.Engine.VolumeFiles(ctx, name)
		}
	}
	if err != nil {
		return nil, 0, err
	}
	if len(files.Writers) > 0 {
		return nil, 0, fmt.Errorf("there, container %s uses volume %s", strings.Join(files.Writers, ", "), name)
	}
	if p, err = paths.Open(files.Dir); err != nil {
		return nil, 0, err
	}
	if err := c.makeWay(ctx, name, p); err != nil {
		_ = p.Close()
		return nil, 0, err
	}
	return p, files.Made, nil
}

// takenFor is how long nobody may change a copy after [Copies.Take]. Soon after that, the table says that this node is the home.
const takenFor = 10 * time.Minute

// makeWay empties a volume that is to have a copy beside it. Data that orch or its tasks have left there become the copy. With data
// of somebody else it fails.
func (c *Copies) makeWay(ctx context.Context, name string, p *paths.Place) error {
	var f following
	if _, err := p.Load(paths.Following, &f); err != nil {
		return err
	}
	is, shown, err := conditionOf(p)
	if err != nil {
		return err
	}
	refusal := errForeign
	if is == whole && !f.Adopting {
		refusal = errHidden
	}
	if err := p.Replaceable(); err != nil {
		return fmt.Errorf("%w: %w", refusal, err)
	}
	left := c.known(name).Left
	if is == spent && left.Before(f.TakenAt) && c.now().Sub(f.TakenAt).Abs() < takenFor {
		return errors.New("tasks are about to use its copy")
	}
	has, err := p.Has()
	if err != nil {
		return err
	}
	switch {
	case has == paths.None && is == spent:
		return c.clearCopy(ctx, name, p)
	case has == paths.None:
		return c.endAdoption(ctx, name, p, f)
	case has == paths.Left && is == spent && left.Before(f.TakenAt): // it was taken, and the tasks have not come
		left = shown
	case has == paths.Foreign && !f.Adopting && (left.IsZero() || is == whole):
		return inTheWay(refusal, p)
	}
	return c.adopt(ctx, name, p, left, false)
}

func inTheWay(refusal error, p *paths.Place) error {
	return fmt.Errorf("%w: %s has other data there, and they have to be moved away first", refusal, filepath.Join(p.Name(), p.Data))
}

// The errors of a node whose volume cannot have a copy beside it. With errHidden it has a whole one, which has to stay listed.
var (
	errForeign = errors.New("orch does not touch its volume")
	errHidden  = errors.New("its copy cannot be used")
)

// Vacate sets aside the copy of a volume that is about to get data in another way. The caller must have the turn of the volume.
func (c *Copies) Vacate(ctx context.Context, volume string) error {
	return c.inPlace(ctx, volume, func(p *paths.Place) error { return c.clearCopy(ctx, volume, p) })
}

// clearCopy removes the copy beside a volume, since tasks use the volume or it is about to become another copy. Whole data are set aside.
func (c *Copies) clearCopy(ctx context.Context, name string, p *paths.Place) error {
	var f following
	if _, err := p.Load(paths.Following, &f); err != nil {
		return err
	}
	is, at, err := conditionOf(p)
	if err != nil || is == absent {
		return err
	}
	has, err := p.Has()
	if err != nil {
		return err
	}
	id, err := p.Identity()
	if err != nil {
		return err
	}
	nameless := false
	dir, why := p.Beside(copyDir), erase.Thinned // the history of a copy ends when the copy becomes a volume
	switch {
	case f.Adopting && f.Adopted == id && has != paths.None:
		why = erase.Scratch // the volume is still the tree that has all these files
	case is == unfinished:
		why = erase.Unfinished
		err = inRoot(p.Root, dir, func(root *os.Root) error { nameless = snapshot.WasWhole(root); return nil })
	case is == whole:
		err = c.detach(ctx, name, p)
		nameless = errors.Is(err, snapshot.ErrDamaged)
	}
	if nameless {
		err = c.cfg.Aside.Move(ctx, name, p, dir, "a copy of "+name+" whose list of names was damaged: its files are in the directory files, under numbers")
	}
	if err != nil {
		return err
	}
	if tree := path.Join(dir, snapshot.Whole); !p.IsEmpty(tree) {
		text := fmt.Sprintf("the copy of %s of %s that this node had, which no task has started with", name, at.Format(time.RFC3339))
		if err := c.cfg.Aside.Move(ctx, name, p, tree, text); err != nil {
			return err
		}
	}
	c.noteGone(name)
	return errors.Join(erase.Tree(why, p.Root, dir), p.Forget(paths.Following))
}

// detach makes the copy beside a volume a plain tree at store.Whole.
func (c *Copies) detach(ctx context.Context, name string, p *paths.Place) error {
	s, err := openStore(p, ctx.Err)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := c.settle([]*snapshot.Store{s}); err != nil {
		return err
	}
	if err := s.Arrange(); err != nil {
		return err
	}
	c.endHistory(name, p)
	return s.Detach()
}

// endHistory tells the cluster that the earlier moments of a copy are about to go, if it has any.
func (c *Copies) endHistory(name string, p *paths.Place) {
	_ = inRoot(p.Root, p.Beside(copyDir), func(root *os.Root) error { // a history that cannot be listed is none
		past, err := snapshot.Past(root)
		if len(past) > 1 {
			c.notify(name, api.EventVolumeHistory, "its copy becomes a volume, so its %d earlier moments since %s go; other copies keep theirs", len(past)-1, past[0].Format(time.RFC3339))
		}
		return err
	})
}

// IsEmpty reports whether a volume is known to have no data.
func (c *Copies) IsEmpty(ctx context.Context, volume string) (empty bool, err error) {
	err = c.inPlace(ctx, volume, func(p *paths.Place) error {
		has, err := p.Has()
		empty = has == paths.None
		return err
	})
	return empty && err == nil, err
}

// Inspect returns those of the volumes that the engine does not have, and for each of the others the mount points below it.
func (c *Copies) Inspect(ctx context.Context, volumes []string) (lost []string, below map[string][]string, err error) {
	below = map[string][]string{}
	for _, name := range volumes {
		files, err := c.cfg.Engine.VolumeFiles(ctx, name)
		if errors.Is(err, runtime.ErrNoVolume) {
			lost = append(lost, name)
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		points, err := mounts.Below(files.Dir)
		if err != nil {
			return nil, nil, err
		}
		for _, point := range points[:min(len(points), mostMounts)] {
			below[name] = append(below[name], filepath.Join(files.Dir, point))
		}
	}
	return lost, below, nil
}

// mostMounts is how many mount points below one volume are named. The table has them.
const mostMounts = 8
