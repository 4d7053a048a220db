package replicate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// Demotion names the volumes of which this node was the primary until a copy on another node was promoted.
type Demotion struct {
	Volumes           []string
	TasksLeftAt       time.Time // when the tasks moved away from this node
	FinalSnapshotTime time.Time // the time of the final snapshot that this node sent in a planned move; zero after a failover
}

// markTransferred records a fingerprint of each volume before the final round of a move, so that Demote can detect
// later writes. It fails if a container can still write to a volume.
func (g *volumeGroup) markTransferred(ctx context.Context) error {
	for i, volume := range g.volumes {
		name := g.names[i]
		files, err := g.cfg.Engine.VolumeFiles(ctx, name)
		if err != nil {
			return err
		}
		if len(files.Writers) > 0 {
			return fmt.Errorf("container %s is still writing to volume %s", strings.Join(files.Writers, ", "), name)
		}

		if err := volume.parent.MarkTransferred(volume.parent.Data); err != nil {
			return err
		}
	}
	return nil
}

// Demote turns the volumes of a former primary into copies in place, and returns the volumes that it has handled.
// It can be called again after an error.
//
// No data is copied, so the copies are complete at once and have the same snapshot time. Files that the new primary
// lacks are set aside later, before it changes the copies.
func (rep *Replicator) Demote(ctx context.Context, d Demotion) (demoted []string, err error) {
	_, unlock := rep.lockVolumes(ctx, slices.Sorted(slices.Values(d.Volumes)))
	defer unlock()

	demoted, err = rep.demoteLocked(ctx, d)
	for _, name := range d.Volumes {
		rep.reportAttempt(name, "cannot convert the data left by the volume's tasks into a copy", err)
	}
	return demoted, err
}

// demoteLocked converts volumes into copies after their tasks have moved to another node. It checks all volumes before
// changing any, and returns the names of those that it did not skip. The caller must hold the locks of the volumes.
func (rep *Replicator) demoteLocked(ctx context.Context, demotion Demotion) ([]string, error) {
	var names []string
	parents := map[string]*paths.Parent{}
	for _, name := range demotion.Volumes {
		files, err := rep.cfg.Engine.VolumeFiles(ctx, name)
		if errors.Is(err, runtime.ErrNoVolume) {
			continue // skip a lost volume
		}
		if err != nil {
			return nil, err
		}
		if len(files.Writers) > 0 {
			return nil, fmt.Errorf("container %s is still using volume %s", strings.Join(files.Writers, ", "), name)
		}

		parent, err := paths.Open(files.Dir)
		if err != nil {
			return nil, err
		}
		defer parent.Close()
		if parent.CheckReplaceable() != nil {
			continue // skip a volume in which a file system is mounted
		}
		parents[name] = parent
		names = append(names, name)
	}

	for _, name := range names {
		if err := rep.demoteOne(ctx, name, parents[name], demotion); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// demoteOne converts one volume into a copy after its tasks have moved to another node.
func (rep *Replicator) demoteOne(ctx context.Context, name string, parent *paths.Parent, demotion Demotion) error {
	content, err := parent.Content()
	if err != nil {
		return err
	}

	if demotion.FinalSnapshotTime.IsZero() { // after a failover, there is no final snapshot
		return rep.convertOrSetAside(ctx, name, parent, conversion{takenAt: demotion.TasksLeftAt})
	}
	unchangedSinceSent := content != paths.Foreign
	return rep.convertOrSetAside(ctx, name, parent, conversion{takenAt: demotion.FinalSnapshotTime, sentAsSnapshot: unchangedSinceSent})
}

// MayHaveUnsentWrites reports whether the copy of a volume comes from a demotion, and has had no update since.
// Such a copy may contain writes that the primary never had.
func (rep *Replicator) MayHaveUnsentWrites(ctx context.Context, volume string) (bool, error) {
	parent, err := rep.openParent(ctx, volume)
	if err != nil {
		return false, err
	}
	defer parent.Close()

	state, err := loadCopyState(parent)
	return state.Unproven, err
}

// A conversion describes the data that is being turned into a copy.
type conversion struct {
	takenAt        time.Time     // the snapshot time of the new copy
	sentAsSnapshot bool          // the data is exactly what this node has sent as that snapshot
	sentInMove     ancestry.Move // the move that sent exactly this data, if the primary's data descends from it; or zero
}

// snapshotTime returns the time to give the first snapshot of the new copy. The time is never before the last snapshot
// in the timeline, the data's history.
func (c conversion) snapshotTime(now time.Time, timeline ancestry.Timeline) time.Time {
	at := c.takenAt
	if !c.sentAsSnapshot && at.After(now) { // the time comes from another node, whose clock is ahead
		at = now
	}

	at = at.UTC().Truncate(time.Millisecond)
	if at.Before(timeline.Last()) {
		return timeline.Last()
	}
	return at
}

// convertOrSetAside empties a volume whose live data is now on another node. If the local data shares a history with the
// live data, it is converted into a copy. Otherwise it is saved in a new volume.
func (rep *Replicator) convertOrSetAside(ctx context.Context, name string, parent *paths.Parent, data conversion) error {
	state, err := loadCopyState(parent)
	if err != nil {
		return err
	}
	status, _, err := statusOf(parent)
	if err != nil {
		return err
	}
	if status == complete && parent.IsEmpty(parent.Data) { // an earlier call has already converted the data
		return rep.finishConversion(ctx, name, parent, state)
	}

	timeline, err := ancestry.LoadTimeline(parent)
	if err != nil {
		return err
	}
	if err := rep.removeCopy(ctx, name, parent); err != nil {
		return err
	}

	if len(timeline) == 0 { // the data descends from no snapshot
		if parent.IsEmpty(parent.Data) {
			return nil
		}
		relatedByMove := data.sentInMove != 0 && !data.takenAt.IsZero()
		if !relatedByMove {
			return rep.setLeftoverAside(ctx, name, parent)
		}
	}
	return rep.convertToCopy(ctx, name, parent, data, timeline)
}

// convertToCopy creates a copy from the data of a volume, and then empties the volume. The timeline is the snapshot
// history of that data.
func (rep *Replicator) convertToCopy(
	ctx context.Context, name string, parent *paths.Parent, data conversion, timeline ancestry.Timeline,
) error {
	snapshotTime := data.snapshotTime(rep.now(), timeline)
	tenure := rep.volumeInfo(name).Tenure
	identity, err := parent.Identity()
	if err != nil {
		return err
	}

	// Save the state first, so that an interrupted conversion can be recognized.
	state := copyState{
		Tenure:   tenure,
		Timeline: timeline.Resume(snapshotTime),
		Unproven: !data.sentAsSnapshot, // the data may have writes that no other node has
		SentIn:   data.sentInMove,
		Adopting: true,
		Adopted:  identity,
	}
	err = errors.Join(
		parent.SaveMeta(paths.CopyStateFile, state),
		parent.Mkdir(parent.Sibling(copyDir), 0o700),
	)
	if err != nil {
		return err
	}

	if err := linkIntoCopy(ctx, parent, snapshotTime); err != nil {
		return err
	}
	if err := emptyConvertedVolume(ctx, parent); err != nil {
		return err
	}
	return rep.finishConversion(ctx, name, parent, state)
}

// linkIntoCopy makes the files of a volume the first snapshot in its empty copy directory.
func linkIntoCopy(ctx context.Context, parent *paths.Parent, snapshotTime time.Time) error {
	volumeCopy, err := parent.OpenRoot(parent.Sibling(copyDir))
	if err != nil {
		return err
	}
	defer volumeCopy.Close()

	return withRoot(parent.Root, parent.Data, func(data *os.Root) error {
		return snapshot.Adopt(volumeCopy, data, snapshotTime, ctx.Err)
	})
}

// setLeftoverAside sets aside the old data of a volume that is about to get a copy.
func (rep *Replicator) setLeftoverAside(ctx context.Context, name string, parent *paths.Parent) error {
	content, err := parent.Content()
	if err != nil {
		return err
	}

	description := "the data that this node had in " + name + " before it received a copy of the volume"
	if content == paths.Transferred {
		description += ": an earlier state, unchanged since it was fully copied during a move"
	}
	return rep.cfg.Aside.Move(ctx, name, parent, parent.Data, description)
}

// emptyConvertedVolume empties a volume whose files were just linked into a copy. It atomically swaps the data
// directory with an empty one. It fails if files were created meanwhile, since the copy lacks them.
func emptyConvertedVolume(ctx context.Context, parent *paths.Parent) error {
	emptyDir := parent.Sibling(paths.SpareDir)
	err := errors.Join(
		erase.Tree(erase.Scratch, parent.Root, emptyDir),
		parent.Mkdir(emptyDir, 0o755),
		dirsync.SyncFS(parent.Root),
	)
	if err != nil {
		return err
	}

	newFiles, err := filesCreatedSinceConversion(ctx, parent, parent.Data)
	if err != nil {
		return err
	}
	if len(newFiles) > 0 {
		dataDir := filepath.Join(parent.Name(), parent.Data)
		return fmt.Errorf("a process is still writing to %s in directory %s", quoteFew(newFiles), dataDir)
	}
	// Swap exchanges parent.Data with a directory of any volume, here the same one. The old files stay under the other name until
	// finishConversion cleans up.
	return parent.Swap(parent, emptyDir)
}

// filesCreatedSinceConversion lists the files that a program has created in dir since the copy was made from that directory.
func filesCreatedSinceConversion(ctx context.Context, parent *paths.Parent, dir string) ([]string, error) {
	// The copy has hard links to the converted files, so only a file with a single link can be new.
	candidates := filesWithOneLink(parent, dir)
	if len(candidates) == 0 {
		return nil, nil
	}

	store, err := openStore(parent, ctx.Err)
	if err != nil {
		return nil, err
	}
	defer store.Close()

	// There is no delta to apply, so no lock against views is needed.
	if err := snapshot.CommitOrAbort([]*snapshot.Store{store}); err != nil {
		return nil, err
	}

	// Files in btrfs subvolumes were copied instead of linked. Recognize them by size and mtime.
	inCopy, err := store.Names() // an error is returned below, with the candidates
	for name, info := range candidates {
		entry, ok := inCopy[name]
		if !ok {
			continue
		}
		if entry.Size == info.Size() && entry.Modified == dirsync.EncodeTime(info.ModTime()) {
			delete(candidates, name)
		}
	}
	return slices.Sorted(maps.Keys(candidates)), err
}

// filesWithOneLink returns the regular files below dir that have no other hard link, by relative path.
func filesWithOneLink(parent *paths.Parent, dir string) map[string]fs.FileInfo {
	files := map[string]fs.FileInfo{}
	_ = fs.WalkDir(parent.FS(), dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return nil //nolint:nilerr // package fs refuses names that are not valid UTF-8
		}

		info, err := entry.Info()
		if err == nil && dirsync.LinkCount(info) == 1 {
			files[strings.TrimPrefix(name, dir+"/")] = info
		}
		return nil
	})
	return files
}

// finishConversion cleans up after a volume's data was converted into a copy. It removes the former data directory, and
// the metadata that only a primary needs. It does nothing if no conversion is in progress.
func (rep *Replicator) finishConversion(ctx context.Context, name string, parent *paths.Parent, state copyState) error {
	if !state.Adopting {
		return nil
	}

	formerData := parent.Sibling(paths.SpareDir)
	newFiles, err := filesCreatedSinceConversion(ctx, parent, formerData)
	if err != nil {
		return err
	}
	if len(newFiles) > 0 {
		// A program has created files at the last instant, so the directory must be kept.
		description := fmt.Sprintf(
			"the data that this node had in %s, because a process wrote to %s while the volume was being converted into a copy",
			name, quoteFew(newFiles))
		if err := rep.cfg.Aside.Move(ctx, name, parent, formerData, description); err != nil {
			return err
		}
	}

	state.Adopting = false
	return errors.Join(
		erase.Tree(erase.Scratch, parent.Root, formerData),
		parent.RemoveMeta(paths.TimelineFile, paths.LineageFile, paths.LegacySentFile, paths.PromotionFile),
		parent.MarkForeign(),
		parent.SaveMeta(paths.CopyStateFile, state),
	)
}
