package replicate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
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
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file moves volumes and copies into the trash, and out of it again.

// How long files are measured.
const (
	measureWait = 3 * time.Second        // to predict whether the duplicate of a copy fits
	outcomeWait = 2 * time.Second        // to decide whether a low disk keeps a volume
	sizeWait    = 300 * time.Millisecond // only to tell users how much stays on the disk
)

// A doomedVolume is a volume that is about to be deleted.
type doomedVolume struct {
	files     runtime.VolumeFiles
	parent    *paths.Parent
	anonymous bool // it belongs to a task, so the engine deletes it although it has no incarnation
}

func (v doomedVolume) losesData() bool {
	return (v.anonymous || !dataSurvivesRemoval(v.files)) && !v.parent.IsEmpty(v.parent.Data)
}

// losesCopy reports whether the volume may have a complete copy.
func (v doomedVolume) losesCopy() bool {
	status, _, err := statusOf(v.parent)
	return err != nil || status == complete
}

func copyPath(parent *paths.Parent) string {
	return filepath.Join(parent.Name(), parent.Sibling(copyDir))
}

// lostDirs lists the directories that the deletion takes from the volume.
func (v doomedVolume) lostDirs() (dirs []string) {
	if v.losesData() {
		dirs = append(dirs, v.files.Dir)
	}
	if v.losesCopy() {
		dirs = append(dirs, copyPath(v.parent))
	}
	return dirs
}

// linkTarget returns where the data directory leads if a user has replaced it with a symbolic link, and otherwise "".
func (v doomedVolume) linkTarget() string {
	target, _ := os.Readlink(v.files.Dir) // it fails for a directory
	return target
}

// linksToItself reports whether the data directory is a link into the volume's parent, which the engine deletes with all its files.
func (v doomedVolume) linksToItself() bool {
	if v.linkTarget() == "" || v.files.BoundDir() != "" {
		return false
	}

	target, targetErr := filepath.EvalSymlinks(v.files.Dir)
	parent, parentErr := filepath.EvalSymlinks(filepath.Dir(v.files.Dir))
	return targetErr == nil && parentErr == nil && strings.HasPrefix(target, parent+string(filepath.Separator))
}

// blockingMount returns a mount point that keeps the engine from deleting the data directory, or "".
func (v doomedVolume) blockingMount() string {
	staysAnyway := !v.anonymous && dataSurvivesRemoval(v.files)
	if staysAnyway || v.linkTarget() != "" {
		return ""
	}

	points, _ := mountinfo.PointsIn(v.files.Dir) // the deletion itself checks again
	if len(points) == 0 {
		return ""
	}
	return filepath.Join(v.files.Dir, points[0])
}

// unlinkAndRemove calls remove, but first deletes a link that stands for the data directory. Docker refuses to remove such a volume.
func (v doomedVolume) unlinkAndRemove(remove func() error) error {
	target := v.linkTarget()
	if target == "" || !v.losesData() {
		return remove()
	}
	if err := erase.File(erase.Scratch, v.parent.Root, v.parent.Data); err != nil {
		return err
	}

	err := remove()
	if errors.Is(err, runtime.ErrVolumeInUse) {
		err = errors.Join(err, os.Symlink(target, v.files.Dir))
	}
	return err
}

// outcomeOf decides whether the data of a volume is kept, for predictions and deletions alike.
func (rep *Replicator) outcomeOf(ctx context.Context, v doomedVolume) api.VolumeDeletion {
	dirs := v.lostDirs()
	if len(dirs) == 0 {
		return api.VolumeDeletion{Outcome: api.DeletionNoData}
	}
	if v.losesData() && v.linksToItself() {
		return api.VolumeDeletion{Outcome: api.DeletionFinal, Reason: "its data directory is a link into the volume's own directory"}
	}

	ctx, cancel := context.WithTimeout(ctx, outcomeWait)
	defer cancel()
	why, err := rep.cfg.Trash.WhyFinal(ctx, v.files, dirs)
	switch {
	case err != nil:
		return api.VolumeDeletion{Outcome: api.DeletionUnknown, Reason: "the disk is low on space, and the data was not measured in time"}
	case why != "":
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

	doomed := doomedVolume{files, parent, anonymous}
	if point := doomed.blockingMount(); point != "" {
		return api.VolumeDeletion{Outcome: api.DeletionBlocked, Reason: "a file system is mounted at " + point}, nil
	}

	plan := rep.outcomeOf(ctx, doomed)
	if doomed.losesData() && !doomed.linksToItself() {
		plan.LinkTarget = doomed.linkTarget()
	}
	if plan.Outcome != api.DeletionRestorable {
		return plan, nil
	}

	sizeCtx, cancel := context.WithTimeout(ctx, sizeWait)
	defer cancel()
	plan.Size, _ = paths.DiskUsageUpTo(sizeCtx, math.MaxInt64, doomed.lostDirs()...) // a partial sum is a lower bound

	if hasCompleteCopy(parent) {
		ctx, cancel := context.WithTimeout(ctx, measureWait)
		defer cancel()
		times, _ := listSnapshots(parent) // no duplicate matches an empty list
		plan.KeepsSnapshots = rep.hasDuplicate(volume, files, times) || rep.cfg.Trash.FitsDuplicate(ctx, copyPath(parent))
	}
	return plan, nil
}

// removeKeeping moves the data that remove would destroy into the trash, and then calls remove. It keeps nothing if entry is nil.
func (rep *Replicator) removeKeeping(ctx context.Context, entry *trash.Entry, v doomedVolume, remove func() error) error {
	if entry == nil {
		return v.unlinkAndRemove(remove)
	}
	removeForGood := func(why any) error {
		err := v.unlinkAndRemove(remove)
		if err == nil {
			rep.notify(entry.Volume, api.EventVolumePurged, "the deleted data cannot be restored: %v", why)
		}
		return err
	}

	// Data of unknown size is kept. The trash measures it later, and evicts it if necessary.
	switch plan := rep.outcomeOf(ctx, v); plan.Outcome {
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

// moveTo renames the copy and the data of the volume into an entry. The data directory goes last, since the copy is found by it.
// No empty directory takes its place, so no task can start on the volume if the removal is interrupted.
func (v doomedVolume) moveTo(entry *trash.Entry) error {
	if v.losesCopy() {
		if err := dirsync.RenameDir(copyPath(v.parent), entry.Path(trash.Copy)); err != nil {
			return err
		}
	}
	if !v.losesData() {
		return nil
	}
	if v.linkTarget() != "" { // only the link moves, so mounts at its target do not matter
		return renameWithTimeline(v.files.Dir, entry.Path(trash.Data))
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
		return fmt.Errorf("%w: %s", runtime.ErrVolumeInUse, strings.Join(files.Writers, ", "))
	}

	_, unlock := rep.cfg.Locks.Acquire(ctx, entry.Volume)
	defer unlock()
	parent, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer parent.Close()
	return rep.removeKeeping(ctx, &entry, doomedVolume{files: files, parent: parent, anonymous: true}, remove)
}

// DeletedSnapshots returns the snapshot times of an entry, the oldest first. It returns none unless the entry has a readable copy.
func DeletedSnapshots(entry trash.Entry) []time.Time {
	root, err := os.OpenRoot(entry.Path(trash.Copy))
	if err != nil {
		return nil
	}
	defer root.Close()

	times, _ := snapshot.List(root)
	return times
}

// RestoreDeleted fills the empty volume entry.RestoringAs. With a zero time it moves the entry's data there. Otherwise it copies that
// snapshot of the entry's copy. It does nothing if an interrupted call has already moved the data.
func (rep *Replicator) RestoreDeleted(ctx context.Context, entry trash.Entry, at time.Time) error {
	if !at.IsZero() {
		// An interrupted call may have left its clone.
		err := rep.withParent(ctx, entry.RestoringAs, func(target *paths.Parent) error {
			if entry.BoundDir != "" { // whatever lies next to a host directory may be older than the volume
				return nil
			}
			return erase.Tree(erase.Scratch, target.Root, target.Sibling(copyDir))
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
		if err := makeWayForLink(entry.Path(trash.Data), files.Dir); err != nil {
			return err
		}
		if entry.RestoringAs == entry.Volume {
			return renameWithTimeline(entry.Path(trash.Data), files.Dir)
		}
		return dirsync.RenameDir(entry.Path(trash.Data), files.Dir)
	}

	if _, err := os.Readlink(files.Dir); err == nil {
		return nil // an interrupted call has restored a link
	}

	empty, err := rep.IsEmpty(ctx, entry.RestoringAs)
	if empty {
		return fmt.Errorf("%s has no readable data", entry.Dir)
	}
	return err
}

// makeWayForLink removes the empty data directory of a new volume if the deleted data is a symbolic link. Unlike a directory, a link
// cannot be renamed over it.
func makeWayForLink(deleted, dataDir string) error {
	info, err := os.Lstat(deleted)
	if err != nil || info.Mode()&os.ModeSymlink == 0 {
		return err
	}

	// The engine cannot use a volume whose link leads nowhere, so the entry stays until the target is back.
	target, err := os.Readlink(deleted)
	if err != nil {
		return err
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(filepath.Dir(dataDir), target)
	}
	if _, err := os.Stat(target); err != nil {
		return fmt.Errorf("the volume was a link, and its target is missing; mount that, and try again: %w", err)
	}

	parent, err := paths.Open(dataDir)
	if err != nil {
		return err
	}
	defer parent.Close()
	return erase.File(erase.Scratch, parent.Root, parent.Data) // it fails unless the directory is empty
}

// SettledSnapshots is like [Replicator.Snapshots], but first waits for an update that the copy has acknowledged and not applied yet.
func (rep *Replicator) SettledSnapshots(ctx context.Context, volume string) ([]time.Time, error) {
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	_ = rep.withParent(limited, volume, func(parent *paths.Parent) error { // Snapshots reports any error
		return withRoot(parent.Root, parent.Sibling(copyDir), func(root *os.Root) error {
			for snapshot.IsUpdating(root) && limited.Err() == nil {
				timing.Sleep(limited, 20*time.Millisecond)
			}
			return nil
		})
	})
	return rep.Snapshots(ctx, volume)
}
