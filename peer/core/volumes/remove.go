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
func (m *Manager) dueDiscards(now time.Time) (actions []action.Action) {
	var restoredTooLate []*record.Volume
	for key, volume := range m.index.VolumeRecords {
		if !m.isDeletableHere(volume) {
			continue
		}

		if !volume.Removed && m.wasDeleted(volume) {
			restoredTooLate = append(restoredTooLate, volume)
		} else if m.isDeletionDue(volume, now) {
			m.deletions[key] = &deletion{incarnation: volume.Incarnation, retryAt: now.Add(discardPause)}
			actions = append(actions, action.DiscardOf(volume))
		}
	}

	// Forget the deletions of volumes that have left the table.
	for key := range m.deletions {
		if m.index.VolumeRecords[key] == nil {
			delete(m.deletions, key)
		}
	}

	slices.SortFunc(restoredTooLate, record.PrimaryFirst)
	for _, volume := range restoredTooLate {
		m.host.Put(m.writer.MarkDataDeleted(volume).Record, now)
	}

	slices.SortFunc(actions, func(a, b action.Action) int { return cmp.Compare(a.String(), b.String()) })
	return actions
}

// isDeletableHere reports whether orch created the volume on this node's engine, and has not recorded its deletion.
func (m *Manager) isDeletableHere(volume *record.Volume) bool {
	return m.isLocal(volume) && volume.Incarnation != 0
}

// deletionOf returns the progress of deleting this incarnation of the volume, or nil if that has not been attempted.
func (m *Manager) deletionOf(volume *record.Volume) *deletion {
	attempt := m.deletions[volume.Key]
	if attempt == nil || attempt.incarnation != volume.Incarnation {
		return nil
	}
	return attempt
}

// wasDeleted reports whether this node has deleted the volume from its engine.
func (m *Manager) wasDeleted(volume *record.Volume) bool {
	attempt := m.deletionOf(volume)
	return attempt != nil && attempt.retryAt.IsZero()
}

// awaitsDeletion reports whether the volume was removed and has yet to be deleted from the engine.
func (m *Manager) awaitsDeletion(volume *record.Volume) bool {
	if !volume.Removed || m.wasDeleted(volume) {
		return false
	}

	// If a job still uses the volume, its removal will be undone.
	return m.index.JobMissedByRemoval(volume) == nil
}

// isDeletionDue reports whether the engine should be asked to delete the volume now.
func (m *Manager) isDeletionDue(volume *record.Volume, now time.Time) bool {
	attempt := m.deletionOf(volume)
	if attempt != nil && now.Before(attempt.retryAt) {
		return false
	}
	return m.awaitsDeletion(volume)
}

// RestoreRemoved undoes the removal of volumes that are still in use. A node can remove such a volume if it has not yet
// heard of the job that mounts it. Only the node that schedules that job undoes the removal. It is called at every
// tick.
func (m *Manager) RestoreRemoved(w *world.World) {
	var stillUsed []*record.Volume
	for _, volume := range m.index.VolumeRecords {
		job := m.index.JobMissedByRemoval(volume)
		if job != nil && w.Coordinator(job) == m.self {
			stillUsed = append(stillUsed, volume)
		}
	}

	slices.SortFunc(stillUsed, record.PrimaryFirst)
	for _, volume := range stillUsed {
		m.undoRemoval(volume, w.Now)
	}
}

// undoRemoval restores the record of a removed volume that a job still uses.
func (m *Manager) undoRemoval(volume *record.Volume, now time.Time) {
	next := m.writer.UndoRemoval(volume)

	// The older of two volumes is the primary. Make this the newer one, so that tasks keep using the other.
	existsElsewhere := len(m.index.Volumes[volume.Key.Name]) > 0
	if existsElsewhere && !m.anyTaskMounts(volume) {
		next.Stamp.Major = uint64(m.index.NextVolumeIncarnation(volume.Key, now))
	}

	job := m.index.JobMissedByRemoval(volume)
	m.log.WithField("volume", volume.Key.Name).WithField("job", job.Spec.Name).
		Warn("undoing the removal of a volume that a job still uses")
	m.host.Put(next.Record, now)
}

// anyTaskMounts reports whether any task may have the volume mounted.
func (m *Manager) anyTaskMounts(volume *record.Volume) bool {
	return m.index.IsMountedByOthers(record.SlotKey{}, volume.Key) // the zero key excludes no slot
}

// Undeleted lists the removed volumes that may still exist on the engine, including volumes whose deletion has just failed.
func (m *Manager) Undeleted() (discards []action.Discard) {
	for _, volume := range m.index.VolumeRecords {
		if m.isDeletableHere(volume) && m.awaitsDeletion(volume) {
			discards = append(discards, action.DiscardOf(volume))
		}
	}
	return discards
}

// NoteDiscarded notes that the engine does not have a removed volume anymore.
func (m *Manager) NoteDiscarded(discard action.Discard, now time.Time) {
	attempt := m.deletions[discard.Volume]
	if attempt != nil && attempt.incarnation == discard.Incarnation {
		attempt.retryAt = time.Time{} // marks the deletion as complete
	}

	volume := m.index.Volume(discard.Volume)
	if volume != nil && volume.Removed && volume.Incarnation == discard.Incarnation {
		m.host.Put(m.writer.MarkDataDeleted(volume).Record, now)
	}
}

// WithdrawVolume returns the records that remove, from all engines, a volume that orch created but did not need. If the volume has
// complete data, its node sets the data aside instead of deleting it.
func (m *Manager) WithdrawVolume(name string, now time.Time) ([]gossip.Record, error) {
	var out []*record.Volume
	for _, volume := range m.index.Volumes[name] {
		out = append(out, m.writer.RemoveUnrequested(volume))
	}
	return record.EncodeVolumes(out, now)
}

// WithdrawReplica is like [Manager.WithdrawVolume], but removes only the copy with the given key.
func (m *Manager) WithdrawReplica(key record.VolumeKey, now time.Time) ([]gossip.Record, error) {
	volume := m.index.Volume(key)
	if !volume.IsReplica() {
		return nil, world.VolumeNotFound(key.Name)
	}
	return record.EncodeVolumes([]*record.Volume{m.writer.RemoveUnrequested(volume)}, now)
}

// RemoveVolume returns the records that remove a named volume from one node, or from all nodes if node is "". It refuses
// to remove data that a job uses.
func (m *Manager) RemoveVolume(name string, node api.NodeID, now time.Time) ([]gossip.Record, error) {
	return m.removeWith(m.writer.Remove, name, node, now)
}

// PurgeVolume is like [Manager.RemoveVolume], but the nodes do not keep the data for a restore.
func (m *Manager) PurgeVolume(name string, node api.NodeID, now time.Time) ([]gossip.Record, error) {
	return m.removeWith(m.writer.Purge, name, node, now)
}

func (m *Manager) removeWith(
	tombstoneOf func(*record.Volume) *record.Volume, name string, node api.NodeID, now time.Time,
) ([]gossip.Record, error) {
	if len(m.index.UnreadableJobs) > 0 {
		return nil, api.Errorf(api.NewerRelease, "node %s cannot read some jobs, so volume %s may still be in use", m.name, name).
			WithHint("upgrade this node, or connect to a node with the latest version of orch")
	}

	w := m.host.World(now)
	jobs := m.index.JobsMounting(name)
	singleNode := node != ""

	var removals []*record.Volume
	for _, volume := range m.index.Volumes[name] {
		if singleNode && !slices.Contains(w.NodesWithVolume(volume), node) {
			continue
		}

		removal := tombstoneOf(volume)
		if len(jobs) > 0 {
			if err := m.checkNotInUse(w, volume, jobs); err != nil {
				return nil, err
			}
			removal.MarkUnused()
		}

		// A former primary may have writes that were never replicated. RemovalUnrequested makes
		// its node save them.
		if singleNode && volume.IsOriginal() && policy.Replicas(w).HasLateWrites(volume, nil) {
			removal.RemovalUnrequested = true
		}
		removals = append(removals, removal)
	}

	if len(removals) == 0 {
		return nil, world.VolumeNotFound(name)
	}
	return record.EncodeVolumes(m.withLeftoverBarred(removals), now)
}

// checkNotInUse returns an error if a volume cannot be removed from one node because its data there is in use. The jobs
// are those that mount a volume with this name.
func (m *Manager) checkNotInUse(w *world.World, volume *record.Volume, jobs []string) error {
	name := volume.Key.Name
	if policy.Replicas(w).IsUsed(volume) {
		return api.Errorf(api.VolumeInUse, "volume %s is used by %s", name, strings.Join(jobs, ", ")).
			WithHint(reason.TryRemoveJob)
	}
	if volume.IsReplica() {
		return nil
	}

	// Even outdated data may still be mounted by a task that has not stopped yet.
	if w.IsReachable(volume) && m.anyTaskMounts(volume) {
		nodeName := w.NameOf(w.NodeOfVolume(volume))
		return api.Errorf(api.VolumeInUse, "a task on node %s is still using volume %s", nodeName, name).
			WithHint("to find the task, run: orch ps")
	}
	return nil
}

// discard deletes a removed volume from the engine, and records the deletion.
func (f *volumeFlow) discard(a action.Discard) {
	if err := f.Do(effect.DeleteOf(a)); err != nil {
		f.m.log.WithError(err).WithField("volume", a.Volume.Name).Debug("failed to delete a removed volume, retrying")
		return
	}
	f.m.NoteDiscarded(a, f.Now)
}
