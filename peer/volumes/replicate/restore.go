package replicate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/aside"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// Snapshots returns the times of the snapshots of a volume that [Replicator.Restore] can restore on this node, the oldest first. It
// returns none if this node has no complete replica.
func (rep *Replicator) Snapshots(ctx context.Context, volume string) ([]time.Time, error) {
	var times []time.Time
	err := rep.withParent(ctx, volume, func(p *paths.Parent) error {
		if status, _, err := statusOf(p); status != complete {
			return err
		}
		return withRoot(p.Root, p.Sibling(replicaDir), func(root *os.Root) (err error) {
			times, err = snapshot.List(root)
			return err
		})
	})
	if errors.Is(err, runtime.ErrNoVolume) {
		return nil, nil
	}
	return times, err
}

// OnSameDisk returns the definition of a volume named as, whose data will be on the same disk as those of the given volume.
func (rep *Replicator) OnSameDisk(ctx context.Context, volume, as string) (api.Volume, error) {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, volume)
	return aside.OnSameDisk(files, as), err
}

// Restore fills the empty volume named as with the snapshot that this node's replica of volume has for the time at. The replica does not
// change, and can be updated meanwhile. The caller must have created the new volume as [Replicator.OnSameDisk] defines it.
func (rep *Replicator) Restore(ctx context.Context, volume, as string, at time.Time) error {
	ctx, end := rep.cfg.Locks.Acquire(ctx, as)
	defer end()
	from, err := rep.cfg.Engine.VolumeFiles(ctx, volume)
	if err != nil {
		return err
	}
	to, err := rep.cfg.Engine.VolumeFiles(ctx, as)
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
		return fmt.Errorf("volume %s already contains data or is in use", as)
	}
	err = restoreInto(ctx, p, source, at)
	return errors.Join(err, erase.Tree(erase.Scratch, p.Root, p.Sibling(replicaDir)))
}

// restoreInto clones the replica in source next to the empty volume in p, rolls the clone back to the snapshot at, and installs it as the
// volume's data.
func restoreInto(ctx context.Context, p, source *paths.Parent, at time.Time) error {
	dir := p.Sibling(replicaDir)
	if err := errors.Join(erase.Tree(erase.Scratch, p.Root, dir), p.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	original := filepath.Join(source.Name(), source.Sibling(replicaDir))
	err := paths.InCommonRoot(original, filepath.Join(p.Name(), dir), func(above *os.Root, from, to string) error {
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
