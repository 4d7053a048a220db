package replicate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// SnapshotTime returns the time of the snapshot that this node's replicas of a volume group share, or the zero time if one of them is not
// complete. volumes must be all volumes of the group.
func (rep *Replicator) SnapshotTime(ctx context.Context, volumes []string) (at time.Time, err error) {
	roots, err := rep.openReplicas(ctx, volumes)
	if err != nil || len(roots) == 0 {
		return at, err
	}
	defer closeRoots(roots)
	return snapshot.Time(roots)
}

// PromoteOptions says under which conditions replicas are promoted.
type PromoteOptions struct {
	Planned bool // a planned move: the primary has just verified and updated the replicas, so they are not read again
	Damaged bool // a user accepts the replicas even if files are damaged or missing
}

// Promote turns the replicas of a volume group into plain volumes that tasks can use, and returns their snapshot time. Their older
// snapshots are dropped, and no primary can update them any more. If Promote fails or the node crashes, SnapshotTime still returns the
// same time, and Promote can be called again, until a task has changed the data.
func (rep *Replicator) Promote(ctx context.Context, volumes []string) (time.Time, error) {
	return rep.PromoteWith(ctx, volumes, PromoteOptions{})
}

// PromoteWith is [Replicator.Promote] with options, for a planned move or for damaged replicas.
func (rep *Replicator) PromoteWith(ctx context.Context, volumes []string, how PromoteOptions) (at time.Time, err error) {
	volumes = slices.Sorted(slices.Values(volumes))
	_, end := rep.lockVolumes(ctx, volumes) // an old primary that reconnects has to wait
	defer end()
	at, err = rep.SnapshotTime(ctx, volumes)
	if err != nil {
		return at, err
	}
	if at.IsZero() {
		return at, fmt.Errorf("this node has no complete copy of %s", strings.Join(volumes, ", "))
	}
	var parents []*paths.Parent
	var all []*snapshot.Store
	defer func() {
		closeAll(all)
		for _, p := range parents {
			_ = p.Close()
		}
	}()
	for _, name := range volumes {
		files, err := rep.cfg.Engine.VolumeFiles(ctx, name)
		if err != nil {
			return at, err
		}
		p, err := paths.Open(files.Dir)
		if err != nil {
			return at, err
		}
		parents = append(parents, p)
		if err := p.CheckReplaceable(); err != nil {
			return at, err
		}
		if has, err := p.Content(); err != nil {
			return at, err
		} else if has == paths.Empty && len(files.Writers) > 0 {
			return at, fmt.Errorf("container %s is using volume %s", strings.Join(files.Writers, ", "), name)
		}
		s, err := openStore(p, ctx.Err)
		if err != nil {
			return at, err
		}
		all = append(all, s)
	}
	return at, rep.promoteOpened(ctx, volumes, parents, all, at, how)
}

// promoteOpened checks the replicas of volumes for damage, and makes their snapshots of the time at the volumes' data.
// The caller has locked the volumes, and opened a parent and a store for each.
func (rep *Replicator) promoteOpened(
	ctx context.Context, volumes []string, parents []*paths.Parent, all []*snapshot.Store, at time.Time, how PromoteOptions,
) error {
	rep.changing.RLock()
	defer rep.changing.RUnlock()
	if err := snapshot.CommitOrAbort(all); err != nil {
		return err
	}
	bad, err := rep.damaged(ctx, volumes, !how.Planned)
	if err != nil {
		return err
	}
	if len(bad) > 0 && !how.Damaged {
		return fmt.Errorf("%w: %s", snapshot.ErrDamaged, quoteFew(bad))
	}
	if len(bad) > 0 {
		rep.notify(strings.Join(volumes, ", "), api.EventVolumeDamaged,
			"tasks will use a copy with damaged or missing files: %s", quoteFew(bad))
	}
	for i, p := range parents {
		if status, _, _ := statusOf(p); status == complete {
			rep.notifyHistoryEnds(volumes[i], p)
		}
		if err := updateReplicaState(p, func(f *following) { f.TakenAt = rep.now() }); err != nil {
			return err
		}
	}
	if err := installTrees(parents, all); err != nil {
		return err
	}
	for i, p := range parents {
		rep.markGone(volumes[i])
		if err := rep.initPrimary(ctx, p, at, !how.Planned, len(bad) > 0); err != nil {
			return err
		}
	}
	return nil
}

// Revive repairs a volume of which this node is the primary, but which has a complete replica next to it. That happens when the machine
// is restored from a backup made while it held a replica. If the volume is empty, Revive promotes the replica; its data are old then, and
// newer replicas refuse to follow it. If the volume has data, Revive sets the replica aside, since no listing would show it.
func (rep *Replicator) Revive(ctx context.Context, volume string, how PromoteOptions) error {
	hollow, hidden := false, false
	_ = rep.withParent(ctx, volume, func(p *paths.Parent) error { // whoever uses the volume next reports the error
		status, _, err := statusOf(p)
		empty := p.IsEmpty(p.Data)
		hollow, hidden = status == complete && empty, status == complete && !empty
		return err
	})
	if hidden {
		_, end := rep.cfg.Locks.Acquire(ctx, volume)
		defer end()
		return rep.Vacate(ctx, volume)
	}
	if !hollow {
		return nil
	}
	if _, err := rep.PromoteWith(ctx, []string{volume}, how); err != nil {
		return fmt.Errorf("volume %s is empty, possibly because this node was restored to an earlier state, "+
			"and the local copy cannot be used: %w", volume, err)
	}
	return nil
}

// installTrees turns each replica into a plain tree, and installs that as the data directory of its volume. It can be called again after
// an error.
func installTrees(parents []*paths.Parent, all []*snapshot.Store) error {
	var rest []int // the volumes that an earlier call has not installed
	for i, p := range parents {
		has, err := p.Content()
		if err != nil {
			return err
		}
		if has == paths.Transferred {
			continue
		}
		rest = append(rest, i)
		if !all[i].Detached() {
			if err := all[i].BuildTree(); err != nil {
				return err
			}
		}
	}
	for _, i := range rest {
		if err := all[i].Detach(); err != nil {
			return err
		}
		if err := parents[i].Install(path.Join(parents[i].Sibling(replicaDir), snapshot.DetachedTree)); err != nil {
			return err
		}
	}
	return nil
}

// CheckPromotable returns why the replica of one of the volumes can be neither promoted nor updated: somebody has put data into the
// volume itself, or its directory is missing. It returns nil if neither is the case.
func (rep *Replicator) CheckPromotable(ctx context.Context, volumes []string) (why error) {
	for _, name := range volumes {
		err := rep.withParent(ctx, name, func(p *paths.Parent) error {
			if status, _, _ := statusOf(p); status == complete && !p.IsEmpty(p.Data) {
				why = foreignDataError(errHidden, p)
			}
			return nil
		})
		if errors.Is(err, runtime.ErrNoDirectory) { // other errors are reported elsewhere
			why = fmt.Errorf("the directory of %s does not exist on the node: mount its disk", name)
		}
	}
	return why
}

// Damaged lists the files in the replicas of the volumes that are missing, have the wrong size, or are known to differ from their
// checksums. It does not verify the other files.
func (rep *Replicator) Damaged(ctx context.Context, volumes []string) ([]string, error) {
	return rep.damaged(ctx, volumes, false)
}

// Promotion reads at most quickBytes of a volume to verify it, and as much of at most quickNames files to record checksums. More would
// keep the tasks waiting.
const (
	quickBytes = 256 << 20
	quickNames = 20_000
)

var errLarge = errors.New("the copy is too large to be read now")

// damaged implements [Replicator.Damaged]. With read, it first verifies the replicas of up to quickBytes against their checksums.
func (rep *Replicator) damaged(ctx context.Context, volumes []string, read bool) (all []string, err error) {
	roots, err := rep.openReplicas(ctx, volumes)
	defer closeRoots(roots)
	for _, root := range slices.DeleteFunc(slices.Clone(roots), snapshot.Consumed) {
		if read {
			_, err := snapshot.Verify(ctx, root, func(_, size int64) error {
				if size > quickBytes {
					return errLarge
				}
				return nil
			})
			if err != nil && !errors.Is(err, errLarge) {
				return nil, err
			}
		}
		names, err := snapshot.Check(root)
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
	}
	return all, err
}

// initPrimary saves the timeline and lineage of a volume that has just been promoted at the snapshot at, before any task writes. With read
// it also saves checksums of its files, for later comparisons with diverged replicas. If the data are damaged, the timeline includes
// no earlier snapshot, so that every other replica sets aside the files that it has intact.
func (rep *Replicator) initPrimary(ctx context.Context, p *paths.Parent, at time.Time, read, damaged bool) error {
	var f following
	if _, err := p.LoadMeta(paths.ReplicaStateFile, &f); err != nil {
		return err
	}
	timeline := f.Timeline.Extend(at)
	if damaged {
		timeline = ancestry.Timeline(nil).Resume(at.Add(time.Millisecond))
	}
	moves := f.Lineage
	if damaged || at.Before(f.LineageAt) {
		moves = nil
	}
	if err := errors.Join(ancestry.SaveTimeline(p, timeline), ancestry.SaveLineage(p, moves)); err != nil || !read {
		return errors.Join(err, p.RemoveMeta(paths.PromotionFile))
	}
	id, err := p.Identity()
	if err != nil {
		return err
	}
	return withRoot(p.Root, p.Data, func(data *os.Root) error {
		room, names := int64(quickBytes), quickNames
		files, err := dirsync.Checksums(ctx, data, func(_ string, size int64) bool {
			names--
			if names < 0 || size > room {
				return false
			}
			room -= size
			return true
		})
		if err != nil {
			return err
		}
		maps.DeleteFunc(files, func(_ string, item dirsync.Item) bool { return item.Sum == 0 && item.Link == "" })
		return p.SaveMeta(paths.PromotionFile, taken{id, files})
	})
}
