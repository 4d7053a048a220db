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

// Demotion names the volumes of which this node was the primary until a replica on another node was promoted.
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

// Demote turns the volumes of a former primary into replicas in place, and returns the volumes that it has handled.
// It can be called again after an error.
//
// No data is copied, so the replicas are complete at once and have the same snapshot time. Files that the new primary
// lacks are set aside later, before it changes the replicas.
func (rep *Replicator) Demote(ctx context.Context, d Demotion) (demoted []string, err error) {
	_, unlock := rep.lockVolumes(ctx, slices.Sorted(slices.Values(d.Volumes)))
	defer unlock()

	demoted, err = rep.demoteLocked(ctx, d)
	for _, name := range d.Volumes {
		rep.reportAttempt(name, "cannot convert the data left by the volume's tasks into a copy", err)
	}
	return demoted, err
}

// demoteLocked checks all volumes of a demotion, and then turns them into replicas. It returns their names.
// The caller must hold the locks of the volumes.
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

// demoteOne turns one volume of a demotion into a replica.
func (rep *Replicator) demoteOne(ctx context.Context, name string, parent *paths.Parent, demotion Demotion) error {
	content, err := parent.Content()
	if err != nil {
		return err
	}

	if demotion.FinalSnapshotTime.IsZero() { // after a failover, there is no final snapshot
		return rep.adopt(ctx, name, parent, adoption{at: demotion.TasksLeftAt})
	}
	unchangedSinceSent := content != paths.Foreign
	return rep.adopt(ctx, name, parent, adoption{at: demotion.FinalSnapshotTime, sent: unchangedSinceSent})
}

// IsUnproven reports whether the replica of a volume comes from a demotion, and has had no update since.
// Such a replica may contain writes that the primary never had.
func (rep *Replicator) IsUnproven(ctx context.Context, volume string) (bool, error) {
	parent, err := rep.openParent(ctx, volume)
	if err != nil {
		return false, err
	}
	defer parent.Close()

	state, err := loadReplicaState(parent)
	return state.Unproven, err
}

// An adoption is what a node knows of the data that becomes a replica.
type adoption struct {
	at     time.Time     // the snapshot time of the new replica
	sent   bool          // the data is exactly what this node has sent as that snapshot
	sentIn ancestry.Move // the data is exactly what this node has sent in that move, and the primary's data descends from it; or zero
}

// snapshotTime returns the time of the replica's first snapshot, which is no earlier than the timeline of the data.
func (a adoption) snapshotTime(now time.Time, timeline ancestry.Timeline) time.Time {
	at := a.at
	if !a.sent && at.After(now) { // at comes from another node, whose clock is ahead
		at = now
	}

	at = at.UTC().Truncate(time.Millisecond)
	if at.Before(timeline.Last()) {
		return timeline.Last()
	}
	return at
}

// adopt turns the data of a volume into a replica, and leaves the volume empty.
// Data with no known relation to the primary is set aside instead.
func (rep *Replicator) adopt(ctx context.Context, name string, parent *paths.Parent, data adoption) error {
	state, err := loadReplicaState(parent)
	if err != nil {
		return err
	}
	status, _, err := statusOf(parent)
	if err != nil {
		return err
	}
	if status == complete && parent.IsEmpty(parent.Data) { // an earlier call has already adopted the data
		return rep.endAdoption(ctx, name, parent, state)
	}

	timeline, err := ancestry.LoadTimeline(parent)
	if err != nil {
		return err
	}
	if err := rep.removeReplica(ctx, name, parent); err != nil {
		return err
	}

	if len(timeline) == 0 { // the data descends from no snapshot
		if parent.IsEmpty(parent.Data) {
			return nil
		}
		relatedByMove := data.sentIn != 0 && !data.at.IsZero()
		if !relatedByMove {
			return rep.setLeftoverAside(ctx, name, parent)
		}
	}
	return rep.convertToReplica(ctx, name, parent, data, timeline)
}

// convertToReplica creates a replica from the data of a volume, and then empties the volume.
func (rep *Replicator) convertToReplica(
	ctx context.Context, name string, parent *paths.Parent, data adoption, timeline ancestry.Timeline,
) error {
	snapshotTime := data.snapshotTime(rep.now(), timeline)
	tenure := rep.known(name).Tenure
	identity, err := parent.Identity()
	if err != nil {
		return err
	}

	// Save the state first, so that an interrupted conversion can be recognized.
	state := replicaState{
		Tenure:   tenure,
		Timeline: timeline.Resume(snapshotTime),
		Unproven: !data.sent,
		SentIn:   data.sentIn,
		Adopting: true,
		Adopted:  identity,
	}
	err = errors.Join(
		parent.SaveMeta(paths.ReplicaStateFile, state),
		parent.Mkdir(parent.Sibling(replicaDir), 0o700),
	)
	if err != nil {
		return err
	}

	if err := linkIntoReplica(ctx, parent, snapshotTime); err != nil {
		return err
	}
	if err := emptyAdoptedVolume(ctx, parent); err != nil {
		return err
	}
	return rep.endAdoption(ctx, name, parent, state)
}

// linkIntoReplica makes the files of a volume the first snapshot in its empty replica directory.
func linkIntoReplica(ctx context.Context, parent *paths.Parent, snapshotTime time.Time) error {
	replica, err := parent.OpenRoot(parent.Sibling(replicaDir))
	if err != nil {
		return err
	}
	defer replica.Close()

	return withRoot(parent.Root, parent.Data, func(data *os.Root) error {
		return snapshot.Adopt(replica, data, snapshotTime, ctx.Err)
	})
}

// setLeftoverAside sets aside the old data of a volume that is about to get a replica.
func (rep *Replicator) setLeftoverAside(ctx context.Context, name string, parent *paths.Parent) error {
	content, err := parent.Content()
	if err != nil {
		return err
	}

	reason := "the data that this node had in " + name + " before it received a copy of the volume"
	if content == paths.Transferred {
		reason += ": an earlier state, unchanged since it was fully copied during a move"
	}
	return rep.cfg.Aside.Move(ctx, name, parent, parent.Data, reason)
}

// emptyAdoptedVolume empties a volume by atomically swapping its data directory with an empty [paths.SpareDir].
// It fails if the new replica lacks one of the volume's files.
func emptyAdoptedVolume(ctx context.Context, parent *paths.Parent) error {
	spare := parent.Sibling(paths.SpareDir)
	err := errors.Join(
		erase.Tree(erase.Scratch, parent.Root, spare),
		parent.Mkdir(spare, 0o755),
		dirsync.SyncFS(parent.Root),
	)
	if err != nil {
		return err
	}

	newFiles, err := unadoptedFiles(ctx, parent, parent.Data)
	if err != nil {
		return err
	}
	if len(newFiles) > 0 {
		dataDir := filepath.Join(parent.Name(), parent.Data)
		return fmt.Errorf("a process is still writing to %s in %s", quoteFew(newFiles), dataDir)
	}
	return parent.Swap(parent, spare)
}

// unadoptedFiles lists the files that a program has created in dir since the replica was made from that directory.
func unadoptedFiles(ctx context.Context, parent *paths.Parent, dir string) ([]string, error) {
	// The replica has hard links to the adopted files, so only a file with a single link can be new.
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
	adopted, err := store.Names()
	for name, info := range candidates {
		entry, ok := adopted[name]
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
		if err == nil && dirsync.Links(info) == 1 {
			files[strings.TrimPrefix(name, dir+"/")] = info
		}
		return nil
	})
	return files
}

// endAdoption finishes a demotion, if one is in progress. It removes the former data directory, whose files are now
// in the replica, and the metadata that only a primary needs.
func (rep *Replicator) endAdoption(ctx context.Context, name string, parent *paths.Parent, state replicaState) error {
	if !state.Adopting {
		return nil
	}

	formerData := parent.Sibling(paths.SpareDir)
	newFiles, err := unadoptedFiles(ctx, parent, formerData)
	if err != nil {
		return err
	}
	if len(newFiles) > 0 {
		// A program has created files at the last instant, so the directory must be kept.
		reason := fmt.Sprintf(
			"the data that this node had in %s, because a process wrote to %s while the volume was being converted into a copy",
			name, quoteFew(newFiles))
		if err := rep.cfg.Aside.Move(ctx, name, parent, formerData, reason); err != nil {
			return err
		}
	}

	state.Adopting = false
	return errors.Join(
		erase.Tree(erase.Scratch, parent.Root, formerData),
		parent.RemoveMeta(paths.TimelineFile, paths.LineageFile, paths.LegacySentFile, paths.PromotionFile),
		parent.MarkForeign(),
		parent.SaveMeta(paths.ReplicaStateFile, state),
	)
}
