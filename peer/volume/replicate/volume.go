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

// withParent calls do with the place of a volume.
func (c *Copies) withParent(ctx context.Context, volume string, do func(*paths.Parent) error) error {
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

// withRoot calls do with the directory dir below root.
func withRoot(root *os.Root, dir string, do func(*os.Root) error) error {
	below, err := root.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer below.Close()
	return do(below)
}

// replicaStatus says how far the copy beside a volume is.
type replicaStatus int

const (
	absent     replicaStatus = iota
	incomplete               // it never was whole
	complete
	consumed // its files have become those of the volume, or have gone
)

// statusOf says how far the copy beside a volume is, and which moment it shows or has shown. A copy whose names cannot be read
// counts as whole.
func statusOf(p *paths.Parent) (is replicaStatus, at time.Time, err error) {
	err = withRoot(p.Root, p.Sibling(replicaDir), func(root *os.Root) error {
		var unreadable error
		switch at, unreadable = snapshot.Time([]*os.Root{root}); {
		case at.IsZero() && unreadable == nil:
			is = incomplete
		case snapshot.Consumed(root):
			is = consumed
		default:
			is = complete
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return absent, at, nil
	}
	return is, at, err
}

// prepareVolume returns the place of a volume that has no data, so that a copy can be beside it. It makes the volume if there is none.
func (c *Copies) prepareVolume(ctx context.Context, v api.Volume, home peer.ID) (p *paths.Parent, made int64, err error) {
	name := v.Source
	if !api.ValidVolumeName(name) {
		return nil, 0, fmt.Errorf("%.80q is not the name of a volume", name)
	}
	life, err := c.accepts(name, home)
	if err != nil {
		return nil, 0, err
	}
	known := c.known(name)
	files, err := c.cfg.Engine.VolumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoDirectory) && c.markedIncarnation(name) == fmt.Sprint(known.Life) { // a new one would fill another disk, and vanish below the mount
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
	if err := c.emptyVolume(ctx, name, p); err != nil {
		_ = p.Close()
		return nil, 0, err
	}
	return p, files.Made, nil
}

// promotionGrace is how long nobody may change a copy after [Copies.Take]. Soon after that, the table says that this node is the home.
const promotionGrace = 10 * time.Minute

// emptyVolume empties a volume that is to have a copy beside it. Data that orch or its tasks have left there become the copy. With data
// of somebody else it fails.
func (c *Copies) emptyVolume(ctx context.Context, name string, p *paths.Parent) error {
	var f following
	if _, err := p.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	is, shown, err := statusOf(p)
	if err != nil {
		return err
	}
	refusal := errForeign
	if is == complete && !f.Adopting {
		refusal = errHidden
	}
	if err := p.CheckReplaceable(); err != nil {
		return fmt.Errorf("%w: %w", refusal, err)
	}
	left := c.known(name).Left
	if is == consumed && left.Before(f.TakenAt) && c.now().Sub(f.TakenAt).Abs() < promotionGrace {
		return errors.New("tasks are about to use its copy")
	}
	has, err := p.Content()
	if err != nil {
		return err
	}
	switch {
	case has == paths.Empty && is == consumed:
		return c.removeReplica(ctx, name, p)
	case has == paths.Empty:
		return c.endAdoption(ctx, name, p, f)
	case has == paths.Transferred && is == consumed && left.Before(f.TakenAt): // it was taken, and the tasks have not come
		left = shown
	case has == paths.Foreign && !f.Adopting && (left.IsZero() || is == complete):
		return foreignDataError(refusal, p)
	}
	return c.adopt(ctx, name, p, left, false)
}

func foreignDataError(refusal error, p *paths.Parent) error {
	return fmt.Errorf("%w: %s has other data there, and they have to be moved away first", refusal, filepath.Join(p.Name(), p.Data))
}

// The errors of a node whose volume cannot have a copy beside it. With errHidden it has a whole one, which has to stay listed.
var (
	errForeign = errors.New("orch does not touch its volume")
	errHidden  = errors.New("its copy cannot be used")
)

// Vacate sets aside the copy of a volume that is about to get data in another way. The caller must have the turn of the volume.
func (c *Copies) Vacate(ctx context.Context, volume string) error {
	return c.withParent(ctx, volume, func(p *paths.Parent) error { return c.removeReplica(ctx, volume, p) })
}

// removeReplica removes the copy beside a volume, since tasks use the volume or it is about to become another copy. Whole data are set aside.
func (c *Copies) removeReplica(ctx context.Context, name string, p *paths.Parent) error {
	var f following
	if _, err := p.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	is, at, err := statusOf(p)
	if err != nil || is == absent {
		return err
	}
	has, err := p.Content()
	if err != nil {
		return err
	}
	id, err := p.Identity()
	if err != nil {
		return err
	}
	nameless := false
	dir, why := p.Sibling(replicaDir), erase.Pruned // the history of a copy ends when the copy becomes a volume
	switch {
	case f.Adopting && f.Adopted == id && has != paths.Empty:
		why = erase.Scratch // the volume is still the tree that has all these files
	case is == incomplete:
		why = erase.Unfinished
		err = withRoot(p.Root, dir, func(root *os.Root) error { nameless = snapshot.WasComplete(root); return nil })
	case is == complete:
		err = c.detach(ctx, name, p)
		nameless = errors.Is(err, snapshot.ErrDamaged)
	}
	if nameless {
		err = c.cfg.Aside.Move(ctx, name, p, dir, "a copy of "+name+" whose list of names was damaged: its files are in the directory files, under numbers")
	}
	if err != nil {
		return err
	}
	if tree := path.Join(dir, snapshot.DetachedTree); !p.IsEmpty(tree) {
		text := fmt.Sprintf("the copy of %s of %s that this node had, which no task has started with", name, at.Format(time.RFC3339))
		if err := c.cfg.Aside.Move(ctx, name, p, tree, text); err != nil {
			return err
		}
	}
	c.markGone(name)
	return errors.Join(erase.Tree(why, p.Root, dir), p.RemoveMeta(paths.ReplicaStateFile))
}

// detach makes the copy beside a volume a plain tree at store.Whole.
func (c *Copies) detach(ctx context.Context, name string, p *paths.Parent) error {
	s, err := openStore(p, ctx.Err)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := c.commitOrAbort([]*snapshot.Store{s}); err != nil {
		return err
	}
	if err := s.BuildTree(); err != nil {
		return err
	}
	c.notifyHistoryEnds(name, p)
	return s.Detach()
}

// notifyHistoryEnds tells the cluster that the earlier moments of a copy are about to go, if it has any.
func (c *Copies) notifyHistoryEnds(name string, p *paths.Parent) {
	_ = withRoot(p.Root, p.Sibling(replicaDir), func(root *os.Root) error { // a history that cannot be listed is none
		past, err := snapshot.List(root)
		if len(past) > 1 {
			c.notify(name, api.EventVolumeHistory, "its copy becomes a volume, so its %d earlier moments since %s go; other copies keep theirs", len(past)-1, past[0].Format(time.RFC3339))
		}
		return err
	})
}

// IsEmpty reports whether a volume is known to have no data.
func (c *Copies) IsEmpty(ctx context.Context, volume string) (empty bool, err error) {
	err = c.withParent(ctx, volume, func(p *paths.Parent) error {
		has, err := p.Content()
		empty = has == paths.Empty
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
		for _, point := range points[:min(len(points), maxMounts)] {
			below[name] = append(below[name], filepath.Join(files.Dir, point))
		}
	}
	return lost, below, nil
}

// maxMounts is how many mount points below one volume are named. The table has them.
const maxMounts = 8
