package volumes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// discardPause is the pause before an engine is asked again to delete or to demote a volume.
const discardPause = 5 * time.Second

// A deletion tracks the progress of deleting a removed volume from this node's engine.
type deletion struct {
	incarnation int64     // of the volume, as in its record
	retryAt     time.Time // when to try again; zero once the engine has deleted the volume
}

// dueDiscards returns the actions that delete removed volumes from this node's disk. Another node may undo a removal
// after the data is already gone. Such a volume is recorded as deleted again.
func (p *Planner) dueDiscards(now time.Time) (actions []action.Action) {
	var restoredTooLate []*record.Volume
	for key, volume := range p.index.VolumeRecords {
		if !p.isDeletableHere(volume) {
			continue
		}

		if !volume.Removed && p.wasDeleted(volume) {
			restoredTooLate = append(restoredTooLate, volume)
		} else if p.isDeletionDue(volume, now) {
			p.deletions[key] = &deletion{incarnation: volume.Incarnation, retryAt: now.Add(discardPause)}
			actions = append(actions, action.DiscardOf(volume))
		}
	}

	// Forget the deletions of volumes that have left the table.
	for key := range p.deletions {
		if p.index.VolumeRecords[key] == nil {
			delete(p.deletions, key)
		}
	}

	slices.SortFunc(restoredTooLate, record.PrimaryFirst)
	for _, volume := range restoredTooLate {
		p.host.Put(p.writer.MarkDataDeleted(volume).Record, now)
	}

	slices.SortFunc(actions, func(a, b action.Action) int { return cmp.Compare(a.String(), b.String()) })
	return actions
}

// isDeletableHere reports whether orch created the volume on this node's engine, and has not recorded its deletion.
func (p *Planner) isDeletableHere(volume *record.Volume) bool {
	return p.isLocal(volume) && volume.Incarnation != 0
}

// deletionOf returns the progress of deleting this incarnation of the volume, or nil if that has not been attempted.
func (p *Planner) deletionOf(volume *record.Volume) *deletion {
	attempt := p.deletions[volume.Key]
	if attempt == nil || attempt.incarnation != volume.Incarnation {
		return nil
	}
	return attempt
}

// wasDeleted reports whether this node has deleted the volume from its engine.
func (p *Planner) wasDeleted(volume *record.Volume) bool {
	attempt := p.deletionOf(volume)
	return attempt != nil && attempt.retryAt.IsZero()
}

// awaitsDeletion reports whether the volume was removed and has yet to be deleted from the engine.
func (p *Planner) awaitsDeletion(volume *record.Volume) bool {
	if !volume.Removed || p.wasDeleted(volume) {
		return false
	}

	// If a job still uses the volume, its removal will be undone.
	return p.index.JobMissedByRemoval(volume) == nil
}

// isDeletionDue reports whether the engine should be asked to delete the volume now.
func (p *Planner) isDeletionDue(volume *record.Volume, now time.Time) bool {
	attempt := p.deletionOf(volume)
	if attempt != nil && now.Before(attempt.retryAt) {
		return false
	}
	return p.awaitsDeletion(volume)
}

// RestoreRemoved undoes the removal of volumes that are still in use. A node can remove such a volume if it has not yet
// heard of the job that mounts it. Only the node that schedules that job undoes the removal. It is called at every
// tick.
func (p *Planner) RestoreRemoved(w *world.World) {
	var stillUsed []*record.Volume
	for _, volume := range p.index.VolumeRecords {
		job := p.index.JobMissedByRemoval(volume)
		if job != nil && w.Coordinator(job) == p.self {
			stillUsed = append(stillUsed, volume)
		}
	}

	slices.SortFunc(stillUsed, record.PrimaryFirst)
	for _, volume := range stillUsed {
		p.undoRemoval(volume, w.Now)
	}
}

// undoRemoval restores the record of a removed volume that a job still uses.
func (p *Planner) undoRemoval(volume *record.Volume, now time.Time) {
	next := p.writer.UndoRemoval(volume)

	// The older of two volumes is the primary. Make this the newer one, so that tasks keep using the other.
	existsElsewhere := len(p.index.Volumes[volume.Key.Name]) > 0
	if existsElsewhere && !p.anyTaskMounts(volume) {
		next.Stamp.Major = uint64(p.index.NextVolumeIncarnation(volume.Key, now))
	}

	job := p.index.JobMissedByRemoval(volume)
	p.log.WithField("volume", volume.Key.Name).WithField("job", job.Spec.Name).
		Warn("undoing the removal of a volume that a job still uses")
	p.host.Put(next.Record, now)
}

// anyTaskMounts reports whether any task may have the volume mounted.
func (p *Planner) anyTaskMounts(volume *record.Volume) bool {
	return p.index.IsMountedByOthers(record.SlotKey{}, volume.Key) // the zero key excludes no slot
}

// Undeleted lists the removed volumes that may still exist on the engine, including volumes whose deletion has just failed.
func (p *Planner) Undeleted() (discards []action.Discard) {
	for _, volume := range p.index.VolumeRecords {
		if p.isDeletableHere(volume) && p.awaitsDeletion(volume) {
			discards = append(discards, action.DiscardOf(volume))
		}
	}
	return discards
}

// NoteDiscarded notes that the engine does not have a removed volume anymore.
func (p *Planner) NoteDiscarded(discard action.Discard, now time.Time) {
	attempt := p.deletions[discard.Volume]
	if attempt != nil && attempt.incarnation == discard.Incarnation {
		attempt.retryAt = time.Time{} // marks the deletion as complete
	}

	volume := p.index.Volume(discard.Volume)
	if volume != nil && volume.Removed && volume.Incarnation == discard.Incarnation {
		p.host.Put(p.writer.MarkDataDeleted(volume).Record, now)
	}
}

// WithdrawVolume returns the records that remove, from all engines, a volume that orch created but did not need. If the volume has
// complete data, its node sets the data aside instead of deleting it.
func (p *Planner) WithdrawVolume(name string, now time.Time) ([]gossip.Record, error) {
	var out []*record.Volume
	for _, volume := range p.index.Volumes[name] {
		out = append(out, p.writer.RemoveUnrequested(volume))
	}
	return record.EncodeVolumes(out, now)
}

// WithdrawCopy is like [Planner.WithdrawVolume], but removes only the copy with the given key.
func (p *Planner) WithdrawCopy(key record.VolumeKey, now time.Time) ([]gossip.Record, error) {
	volume := p.index.Volume(key)
	if !volume.IsCopy() {
		return nil, world.VolumeNotFound(key.Name)
	}
	return record.EncodeVolumes([]*record.Volume{p.writer.RemoveUnrequested(volume)}, now)
}

// RemoveVolume returns the records that remove a named volume from one node, or from all nodes if node is "". It refuses
// to remove data that a job uses.
func (p *Planner) RemoveVolume(name string, node api.NodeID, now time.Time) ([]gossip.Record, error) {
	return p.removeWith(p.writer.Remove, name, node, now)
}

// PurgeVolume is like [Planner.RemoveVolume], but the nodes do not keep the data for a restore.
func (p *Planner) PurgeVolume(name string, node api.NodeID, now time.Time) ([]gossip.Record, error) {
	return p.removeWith(p.writer.Purge, name, node, now)
}

func (p *Planner) removeWith(
	tombstoneOf func(*record.Volume) *record.Volume, name string, node api.NodeID, now time.Time,
) ([]gossip.Record, error) {
	if len(p.index.UnreadableJobs) > 0 {
		return nil, api.Errorf(api.NewerRelease, "node %s cannot read some jobs, so volume %s may still be in use", p.name, name).
			WithHint("upgrade this node, or connect to a node with the latest version of orch")
	}

	w := p.host.World(now)
	jobs := p.index.JobsMounting(name)
	singleNode := node != ""

	var removals []*record.Volume
	for _, volume := range p.index.Volumes[name] {
		if singleNode && !slices.Contains(w.NodesWithVolume(volume), node) {
			continue
		}

		removal := tombstoneOf(volume)
		if len(jobs) > 0 {
			if err := p.checkNotInUse(w, volume, jobs); err != nil {
				return nil, err
			}
			removal.MarkUnused()
		} else if borrowers := w.BorrowersOf(volume); len(borrowers) > 0 {
			return nil, world.VolumeBorrowed(name, borrowers)
		}

		// A former primary may have writes that were never replicated. RemovalUnrequested makes
		// its node save them.
		if singleNode && volume.IsOriginal() && policy.Copies(w).HasLateWrites(volume, nil) {
			removal.RemovalUnrequested = true
		}
		removals = append(removals, removal)
	}

	if len(removals) == 0 {
		return nil, world.VolumeNotFound(name)
	}
	return record.EncodeVolumes(p.withLeftoverBarred(removals), now)
}

// checkNotInUse returns an error if a volume cannot be removed from one node because its data there is in use. The jobs
// are those that mount a volume with this name.
func (p *Planner) checkNotInUse(w *world.World, volume *record.Volume, jobs []string) error {
	name := volume.Key.Name
	if policy.Copies(w).IsUsed(volume) {
		return api.Errorf(api.VolumeInUse, "volume %s is used by %s", name, strings.Join(jobs, ", ")).
			WithHint(reason.TryRemoveJob)
	}
	if volume.IsCopy() {
		return nil
	}

	// Even outdated data may still be mounted by a task that has not stopped yet.
	if w.IsReachable(volume) && p.anyTaskMounts(volume) {
		nodeName := w.NameOf(w.NodeOfVolume(volume))
		return api.Errorf(api.VolumeInUse, "a task on node %s is still using volume %s", nodeName, name).
			WithHint("to find the task, run: orch ps")
	}
	return nil
}

// discard deletes a removed volume from the engine, and records the deletion.
func (f *volumeFlow) discard(a action.Discard) {
	if err := f.Do(effect.DeleteOf(a)); err != nil {
		f.p.log.WithError(err).WithField("volume", a.Volume.Name).Debug("failed to delete a removed volume, retrying")
		return
	}
	f.p.NoteDiscarded(a, f.Now)
}
