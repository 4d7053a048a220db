package replicate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/peer/volumes/trash"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file moves volumes and replicas into the trash, and out of it again.

// measureWait limits how long a prediction measures a replica.
const measureWait = 3 * time.Second

// A doomedVolume is a volume that is about to be deleted.
type doomedVolume struct {
	files     runtime.VolumeFiles
	parent    *paths.Parent
	anonymous bool // it belongs to a task, so the engine deletes it although it has no incarnation
}

func (v doomedVolume) losesData() bool {
	return (v.anonymous || !dataSurvivesRemoval(v.files)) && !v.parent.IsEmpty(v.parent.Data)
}

// losesReplica reports whether the volume may have a complete replica.
func (v doomedVolume) losesReplica() bool {
	status, _, err := statusOf(v.parent)
	return err != nil || status == complete
}

func replicaPath(parent *paths.Parent) string {
	return filepath.Join(parent.Name(), parent.Sibling(replicaDir))
}

// outcomeOf decides whether the data of a volume is kept, for predictions and deletions alike.
func (rep *Replicator) outcomeOf(v doomedVolume) api.VolumeDeletion {
	if !v.losesData() && !v.losesReplica() {
		return api.VolumeDeletion{Outcome: api.DeletionNoData}
	}
	if why := rep.cfg.Trash.WhyFinal(v.files); why != "" {
		return api.VolumeDeletion{Outcome: api.DeletionFinal, Reason: why}
	}
	return api.VolumeDeletion{Outcome: api.DeletionRestorable}
}

// PlanDeletion predicts what a user's deletion of a volume would do to its data.
func (rep *Replicator) PlanDeletion(ctx context.Context, volume string, anonymous bool) (api.VolumeDeletion, error) {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, volume)
	var hidden runtime.HiddenError
	switch {
	case errors.As(err, &hidden):
		return api.VolumeDeletion{Outcome: api.DeletionFinal, Reason: hidden.Error()}, nil
	case errors.Is(err, runtime.ErrNoVolume):
		return api.VolumeDeletion{Outcome: api.DeletionNoData}, nil
	case err != nil:
		return api.VolumeDeletion{}, err
	}
	parent, err := paths.Open(files.Dir)
	if err != nil {
		return api.VolumeDeletion{}, err
	}
	defer parent.Close()

	plan := rep.outcomeOf(doomedVolume{files, parent, anonymous})
	if plan.Outcome == api.DeletionRestorable && hasCompleteReplica(parent) {
		ctx, cancel := context.WithTimeout(ctx, measureWait)
		defer cancel()
		plan.KeepsSnapshots = rep.cfg.Trash.FitsDuplicate(ctx, replicaPath(parent))
	}
	return plan, nil
}

// removeKeeping moves the data that remove would destroy into the trash, and then calls remove. It keeps nothing if entry is nil.
func (rep *Replicator) removeKeeping(entry *trash.Entry, v doomedVolume, remove func() error) error {
	if entry == nil {
		return remove()
	}
	removeForGood := func(why any) error {
		err := remove()
		if err == nil {
			rep.notify(entry.Volume, api.EventVolumePurged, "the deleted data cannot be restored: %v", why)
		}
		return err
	}

	switch plan := rep.outcomeOf(v); plan.Outcome {
	case api.DeletionNoData:
		return remove()
	case api.DeletionFinal:
		return removeForGood(plan.Reason)
	}

	var removeErr error
	err := rep.cfg.Trash.Add(*entry, v.files, func(entry *trash.Entry) error {
		if err := v.moveTo(entry); err != nil {
			return err
		}

		// A container that blocks the removal gets its data back. After any other error, the engine may still delete the directory.
		removeErr = remove()
		if errors.Is(removeErr, runtime.ErrVolumeInUse) && entry.Has(trash.Data) {
			removeErr = errors.Join(removeErr, dirsync.RenameDir(entry.Path(trash.Data), v.files.Dir))
		}
		return nil
	})
	if disk.IsFull(err) || errors.Is(err, syscall.EXDEV) {
		return removeForGood(err)
	}
	return errors.Join(err, removeErr)
}

// moveTo renames the replica and the data of the volume into an entry. The data directory goes last, since the replica is found by it.
// No empty directory takes its place, so no task can start on the volume if the removal is interrupted.
func (v doomedVolume) moveTo(entry *trash.Entry) error {
	if v.losesReplica() {
		if err := dirsync.RenameDir(replicaPath(v.parent), entry.Path(trash.Replica)); err != nil {
			return err
		}
	}
	if !v.losesData() {
		return nil
	}
	return erase.Dir(erase.UserRequested, v.files.Dir, func() error { return renameWithTimeline(v.files.Dir, entry.Path(trash.Data)) })
}

// renameWithTimeline renames a data directory, and takes along the proof that it descends from the snapshots of its copies. The proof is
// optional: without it, the copies set their files aside before they follow the restored volume.
func renameWithTimeline(from, to string) error {
	var timeline ancestry.Timeline
	if source, err := paths.Open(from); err == nil {
		timeline, _ = ancestry.LoadTimeline(source)
		_ = source.Close()
	}
	if err := dirsync.RenameDir(from, to); err != nil || len(timeline) == 0 {
		return err
	}

	if target, err := paths.Open(to); err == nil {
		_ = ancestry.SaveTimeline(target, timeline)
		_ = target.Close()
	}
	return nil
}

// DeleteAnonymous deletes the anonymous volume of a task at a user's request, and keeps its data in the given entry if it can.
func (rep *Replicator) DeleteAnonymous(ctx context.Context, entry trash.Entry) error {
	remove := func() error { return rep.cfg.Engine.RemoveTaskVolume(ctx, entry.Volume) }

	files, err := rep.cfg.Engine.VolumeFiles(ctx, entry.Volume)
	switch {
	case errors.As(err, new(runtime.HiddenError)), errors.Is(err, runtime.ErrNoVolume):
		return erase.Do(erase.UserRequested, entry.Volume, remove)
	case err != nil:
		return err
	case len(files.Writers) > 0:
		return volumeInUseError(entry.Volume, files)
	}

	_, unlock := rep.cfg.Locks.Acquire(ctx, entry.Volume)
	defer unlock()
	parent, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer parent.Close()
	return rep.removeKeeping(&entry, doomedVolume{files: files, parent: parent, anonymous: true}, remove)
}

// DeletedSnapshots returns the snapshot times of an entry, the oldest first. It returns none unless the entry has a readable replica.
func DeletedSnapshots(entry trash.Entry) []time.Time {
	root, err := os.OpenRoot(entry.Path(trash.Replica))
	if err != nil {
		return nil
	}
	defer root.Close()

	times, _ := snapshot.List(root)
	return times
}

// RestoreDeleted fills the empty volume entry.RestoringAs. With a zero time it moves the entry's data there. Otherwise it copies that
// snapshot of the entry's replica. It does nothing if an interrupted call has already moved the data.
func (rep *Replicator) RestoreDeleted(ctx context.Context, entry trash.Entry, at time.Time) error {
	if !at.IsZero() {
		// An interrupted call may have left its clone.
		err := rep.withParent(ctx, entry.RestoringAs, func(target *paths.Parent) error {
			if entry.BoundDir != "" { // whatever lies next to a host directory may be older than the volume
				return nil
			}
			return erase.Tree(erase.Scratch, target.Root, target.Sibling(replicaDir))
		})
		if err != nil {
			return err
		}
		return rep.restoreFrom(ctx, entry.Path(trash.Data), entry.RestoringAs, at)
	}

	files, err := rep.cfg.Engine.VolumeFiles(ctx, entry.RestoringAs)
	if err != nil {
		return err
	}
	if len(files.Writers) > 0 {
		return volumeInUseError(entry.RestoringAs, files)
	}
	if entry.Has(trash.Data) {
		if entry.RestoringAs == entry.Volume {
			return renameWithTimeline(entry.Path(trash.Data), files.Dir)
		}
		return dirsync.RenameDir(entry.Path(trash.Data), files.Dir)
	}

	empty, err := rep.IsEmpty(ctx, entry.RestoringAs)
	if empty {
		return fmt.Errorf("%s has no readable data", entry.Dir)
	}
	return err
}

// SettledSnapshots is like [Replicator.Snapshots], but first waits for an update that the replica has acknowledged and not applied yet.
func (rep *Replicator) SettledSnapshots(ctx context.Context, volume string) ([]time.Time, error) {
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	_ = rep.withParent(limited, volume, func(parent *paths.Parent) error { // Snapshots reports any error
		return withRoot(parent.Root, parent.Sibling(replicaDir), func(root *os.Root) error {
			for snapshot.IsUpdating(root) && limited.Err() == nil {
				timing.Sleep(limited, 20*time.Millisecond)
			}
			return nil
		})
	})
	return rep.Snapshots(ctx, volume)
}

// SaveSnapshots duplicates the replica of entry.Volume into the trash. The duplicate shares none of the current files, so a promotion
// takes no longer than without it.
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

	// An earlier attempt at the move may have left a duplicate. It is redundant while the replica still reaches as far back.
	times, err := listSnapshots(parent)
	if err != nil {
		return err
	}
	for _, earlier := range rep.cfg.Trash.List() {
		if earlier.Kind != entry.Kind || earlier.Volume != entry.Volume {
			continue
		}
		if saved := DeletedSnapshots(earlier); len(saved) > 0 && slices.ContainsFunc(times, saved[0].Equal) {
			_ = rep.cfg.Trash.Purge(erase.Scratch, earlier.Name) // otherwise it expires
		}
	}

	if !rep.cfg.Trash.FitsDuplicate(ctx, replicaPath(parent)) {
		return errors.New("the disk has too little space for a duplicate")
	}
	return rep.cfg.Trash.Add(entry, files, func(entry *trash.Entry) error {
		staging := entry.Path(paths.PartialDir)
		err := paths.InCommonRoot(replicaPath(parent), staging, func(root *os.Root, from, to string) error {
			return snapshot.Duplicate(ctx, root, from, to)
		})
		if err != nil {
			return err
		}
		return dirsync.RenameDir(staging, entry.Path(trash.Replica))
	})
}
