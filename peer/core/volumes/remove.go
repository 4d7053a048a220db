package volumes

import (
	"cmp"
	"maps"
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

// dueDiscards returns a Discard action for each removed volume that may still exist on this node's engine. If another node has restored the
// record of a volume that is already deleted, it records the deletion again.
func (m *Manager) dueDiscards(now time.Time) (out []action.Action) {
	var restoredTooLate []*record.Volume
	for k, v := range m.index.VolumeRecords {
		d := m.deletions[k]
		attempted := d != nil && d.incarnation == v.Incarnation
		deleted := attempted && d.retryAt.IsZero()

		switch {
		case k.Engine != m.engine || v.Incarnation == 0: // the volume is on another engine, already deleted, or not created by orch
		case !v.Removed && deleted: // another node has restored the record, and did not know yet that the volume is gone
			restoredTooLate = append(restoredTooLate, v)
		case !v.Removed, deleted: // nothing to delete
		case attempted && now.Before(d.retryAt): // too early to retry
		case m.index.JobMissedByRemoval(v) != nil: // a job still uses the volume, so its removal will be undone
		default:
			m.deletions[k] = &deletion{v.Incarnation, now.Add(discardPause)}
			out = append(out, action.DiscardOf(v))
		}
	}

	maps.DeleteFunc(m.deletions, func(k record.VolumeKey, _ *deletion) bool { return m.index.VolumeRecords[k] == nil })
	slices.SortFunc(restoredTooLate, record.PrimaryFirst)
	for _, v := range restoredTooLate {
		m.host.Put(m.writer.Deleted(v).Record, now)
	}

	slices.SortFunc(out, func(a, b action.Action) int { return cmp.Compare(a.String(), b.String()) })
	return out
}

// RestoreRemoved undoes the removal of each volume that a job still uses, if the removing node had not heard of that job. Only the job's
// coordinator does so. It is called at each tick.
func (m *Manager) RestoreRemoved(w *world.World) {
	var missed []*record.Volume
	for _, v := range m.index.VolumeRecords {
		if j := m.index.JobMissedByRemoval(v); j != nil && w.Coordinator(j) == m.self {
			missed = append(missed, v)
		}
	}

	slices.SortFunc(missed, record.PrimaryFirst)
	for _, v := range missed {
		next := m.writer.Restore(v)
		if len(m.index.Volumes[v.Key.Name]) > 0 && !m.index.OthersMount(record.SlotKey{}, v.Key) {
			// Make this the newer volume, so that tasks keep using the one on the other engine.
			next.Stamp.Major = uint64(m.index.NextVolumeIncarnation(v.Key, w.Now))
		}

		m.log.WithField("volume", v.Key.Name).WithField("job", m.index.JobMissedByRemoval(v).Spec.Name).
			Warn("keeping a removed volume: the node that removed it did not know that a job uses it")
		m.host.Put(next.Record, w.Now)
	}
}

// Undeleted lists the removed volumes that may still exist on the engine, including volumes whose deletion has just failed.
func (m *Manager) Undeleted() (out []action.Discard) {
	for k, v := range m.index.VolumeRecords {
		if !v.Removed || k.Engine != m.engine || v.Incarnation == 0 || m.index.JobMissedByRemoval(v) != nil {
			continue
		}
		if d := m.deletions[k]; d == nil || d.incarnation != v.Incarnation || !d.retryAt.IsZero() {
			out = append(out, action.DiscardOf(v))
		}
	}
	return out
}

// NoteDiscarded notes that the engine does not have a removed volume anymore.
func (m *Manager) NoteDiscarded(a action.Discard, now time.Time) {
	if d := m.deletions[a.Volume]; d != nil && d.incarnation == a.Incarnation {
		d.retryAt = time.Time{}
	}
	if v := m.index.Volume(a.Volume); v != nil && v.Removed && v.Incarnation == a.Incarnation {
		m.host.Put(m.writer.Deleted(v).Record, now)
	}
}

// WithdrawVolume returns the records that remove, from all engines, a volume that orch created but did not need. If the volume has
// complete data, its node sets the data aside instead of deleting it.
func (m *Manager) WithdrawVolume(name string, now time.Time) ([]gossip.Record, error) {
	var out []*record.Volume
	for _, v := range m.index.Volumes[name] {
		out = append(out, m.writer.Withdraw(v))
	}
	return record.EncodeVolumes(out, now)
}

// WithdrawReplica is like [Manager.WithdrawVolume], but removes only the copy with the given key.
func (m *Manager) WithdrawReplica(k record.VolumeKey, now time.Time) ([]gossip.Record, error) {
	v := m.index.Volume(k)
	if !v.IsReplica() {
		return nil, world.VolumeNotFound(k.Name)
	}
	return record.EncodeVolumes([]*record.Volume{m.writer.Withdraw(v)}, now)
}

// RemoveVolume returns the records that remove a named volume from one node, or from all nodes if node is "". It refuses to remove
// data that a job uses. If node is a former primary with writes that were never replicated, that node sets them aside.
func (m *Manager) RemoveVolume(name string, node api.NodeID, now time.Time) ([]gossip.Record, error) {
	if len(m.index.Unreadable) > 0 {
		return nil, api.Errorf(api.NewerRelease, "node %s cannot read some jobs, so volume %s may still be in use", m.name, name).
			WithHint("upgrade this node, or connect to a node with the latest version of orch")
	}

	w, users := m.host.World(now), m.index.JobsMounting(name)
	var out []*record.Volume
	for _, v := range m.index.Volumes[name] {
		if node != "" && !slices.Contains(w.NodesWith(v), node) {
			continue
		}

		if len(users) > 0 && policy.Replicas(w).IsUsed(v) {
			return nil, api.Errorf(api.VolumeInUse, "volume %s is used by %s", name, strings.Join(users, ", ")).
				WithHint(reason.TryRemoveJob)
		}

		// Even outdated data may still be mounted by a task that has not stopped yet.
		if !v.IsReplica() && len(users) > 0 && w.IsReachable(v) && m.index.OthersMount(record.SlotKey{}, v.Key) {
			return nil, api.Errorf(api.VolumeInUse, "a task on %s is still using volume %s", w.NameOf(w.NodeOfVolume(v)), name).
				WithHint("to find the task, run: orch ps")
		}

		removal := m.writer.Remove(v)
		if len(users) > 0 {
			removal.MarkUnused()
		}
		if node != "" && v.IsOriginal() && policy.Replicas(w).HasLateWrites(v, nil) {
			removal.Unfinished = true // makes the node set the data aside instead of deleting it
		}
		out = append(out, removal)
	}

	if len(out) == 0 {
		return nil, world.VolumeNotFound(name)
	}
	return record.EncodeVolumes(out, now)
}

// discard deletes a removed volume from the engine, and records the deletion.
func (f *volumeFlow) discard(a action.Discard) {
	if err := f.Do(effect.DeleteOf(a)); err != nil {
		f.m.log.WithError(err).WithField("volume", a.Volume.Name).Debug("failed to delete a removed volume, retrying")
		return
	}
	f.m.NoteDiscarded(a, f.Now)
}
