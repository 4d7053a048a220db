package replicate

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/peer/volumes/trash"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Earlier snapshots are restored from a copy's current files, which a promotion gives to the tasks. So the copy is first duplicated
// into the trash, where its snapshots remain a part of the volume's history.

// duplicateWait is how long a failover waits for the duplicates of a volume group. They begin long before, in [Replicator.PrepareFailover].
const duplicateWait = time.Minute

// ErrNoSpaceForDuplicate is the error of [Replicator.SaveSnapshots] if the trash could not keep the duplicate.
var ErrNoSpaceForDuplicate = errors.New("the disk has too little space for a duplicate")

// SaveSnapshots duplicates the copy of entry.Volume into the trash, unless that has been done. The duplicate shares none of the current
// files, so tasks cannot change it, and a promotion takes no longer than without it.
func (rep *Replicator) SaveSnapshots(ctx context.Context, entry trash.Entry) error {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, entry.Volume)
	if err != nil {
		return err
	}
	parent, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer parent.Close()

	// An earlier attempt may have left a duplicate.
	times, err := listSnapshots(parent)
	if err != nil {
		return err
	}
	if rep.hasDuplicate(entry.Volume, files, times) {
		return nil
	}
	rep.purgeRedundant(rep.duplicatesOf(entry.Volume, files), times)

	if !rep.cfg.Trash.FitsDuplicate(ctx, copyPath(parent)) {
		return ErrNoSpaceForDuplicate
	}
	entry.VolumeIncarnation = files.Made
	return rep.cfg.Trash.Add(entry, files, func(entry *trash.Entry) error {
		staging := entry.Path(paths.PartialDir)
		err := paths.InCommonRoot(copyPath(parent), staging, func(root *os.Root, from, to string) error {
			return snapshot.Duplicate(ctx, root, from, to)
		})
		if err != nil {
			return err
		}
		return dirsync.RenameDir(staging, entry.Path(trash.Copy))
	})
}

// duplicatesOf lists the duplicates of a volume's copy, but not those of an earlier volume with the same name.
func (rep *Replicator) duplicatesOf(volume string, files runtime.VolumeFiles) []trash.Entry {
	return slices.DeleteFunc(rep.cfg.Trash.List(), func(entry trash.Entry) bool {
		return entry.Kind != api.DeletedKindSnapshots || entry.Volume != volume || entry.VolumeIncarnation != files.Made
	})
}

// hasDuplicate reports whether a duplicate has exactly the snapshots with these times.
func (rep *Replicator) hasDuplicate(volume string, files runtime.VolumeFiles, times []time.Time) bool {
	return slices.ContainsFunc(rep.duplicatesOf(volume, files), func(entry trash.Entry) bool {
		return slices.EqualFunc(DeletedSnapshots(entry), times, time.Time.Equal)
	})
}

// purgeRedundant erases the duplicates that reach no further back than the copy, whose snapshots have these times.
func (rep *Replicator) purgeRedundant(duplicates []trash.Entry, times []time.Time) {
	for _, entry := range duplicates {
		if saved := DeletedSnapshots(entry); len(saved) > 0 && slices.ContainsFunc(times, saved[0].Equal) {
			_ = rep.cfg.Trash.Purge(erase.Scratch, entry.Name) // otherwise it expires
		}
	}
}

// PrepareFailover saves the snapshots of copies whose primary is unreachable, so that a failover does not have to wait for that.
func (rep *Replicator) PrepareFailover(ctx context.Context, volumes []string) (err error) {
	if slices.ContainsFunc(volumes, rep.duplicating.IsLocked) {
		return nil // an earlier call or a promotion is at work
	}

	ctx, unlock := lockAll(ctx, &rep.duplicating, volumes)
	defer unlock()
	for _, name := range volumes {
		err = errors.Join(err, rep.cfg.KeepSnapshots(ctx, name))
	}
	return err
}

// awaitDuplicates lets [Replicator.PrepareFailover] finish until ctx ends, and then interrupts it. No duplicate is begun before unlock is
// called, since it would share files with a promoted volume.
func (rep *Replicator) awaitDuplicates(ctx context.Context, volumes []string) (unlock func()) {
	for slices.ContainsFunc(volumes, rep.duplicating.IsLocked) && ctx.Err() == nil {
		timing.Sleep(ctx, 100*time.Millisecond)
	}
	_, unlock = lockAll(ctx, &rep.duplicating, volumes)
	return unlock
}

// keepSnapshots saves the snapshots of copies that a failover is about to promote. A failure does not stop the failover.
func (rep *Replicator) keepSnapshots(ctx context.Context, volumes []string) {
	for _, name := range volumes {
		err := rep.cfg.KeepSnapshots(ctx, name)
		if errors.Is(err, context.Canceled) {
			return // the promotion ends too
		}
		if errors.Is(err, context.DeadlineExceeded) {
			err = errors.New("the copy is too large to be duplicated in time")
		}
		if err != nil {
			rep.notify(name, api.EventVolumeHistory, "cannot keep the snapshots of this copy in the failover: %v", err)
		}
	}
}

// dropFailoverDuplicates undoes [Replicator.PrepareFailover] for a copy that a primary is about to update.
func (rep *Replicator) dropFailoverDuplicates(ctx context.Context, volume string) {
	_, unlock := rep.duplicating.Acquire(ctx, volume)
	defer unlock()

	duplicates := slices.DeleteFunc(rep.cfg.Trash.List(), func(entry trash.Entry) bool {
		return entry.Volume != volume || !entry.ForFailover
	})
	if len(duplicates) > 0 {
		times, _ := rep.Snapshots(ctx, volume) // without a list, nothing is purged
		rep.purgeRedundant(duplicates, times)
	}
}

// History returns the times of all snapshots of a volume that [Replicator.Restore] can restore on this node, the oldest first. They are
// those of its copy, and those that were saved before a promotion.
func (rep *Replicator) History(ctx context.Context, volume string) ([]time.Time, error) {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, volume)
	if errors.Is(err, runtime.ErrNoVolume) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	times, err := rep.Snapshots(ctx, volume)
	for _, entry := range rep.duplicatesOf(volume, files) {
		times = append(times, DeletedSnapshots(entry)...)
	}
	slices.SortFunc(times, time.Time.Compare)
	return slices.CompactFunc(times, time.Time.Equal), err
}

// snapshotSource returns the data directory whose copy has a snapshot of [Replicator.History]: the volume's own, or a duplicate's.
func (rep *Replicator) snapshotSource(ctx context.Context, volume string, at time.Time) (string, error) {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, volume)
	if err != nil {
		return "", err
	}

	own, _ := rep.Snapshots(ctx, volume) // reading the snapshot reports any error
	if slices.ContainsFunc(own, at.Equal) {
		return files.Dir, nil
	}
	for _, entry := range rep.duplicatesOf(volume, files) {
		if slices.ContainsFunc(DeletedSnapshots(entry), at.Equal) {
			return entry.Path(trash.Data), nil
		}
	}
	return files.Dir, nil
}
