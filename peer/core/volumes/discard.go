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
	"github.com/exitae337/orchestergo/peer/core/world"
)

// When a user removes a named volume, its record is removed first. The nodes on its engine see that
// and delete the volume, as soon as no container has it any more. Then its record says so. A node that is
// away does so when it is back. Volumes that orch has not made are only forgotten.
//
// The node that removes a volume may not have heard yet of a job that uses it. Then the job wins: the
// volume is taken back.

// discardPause is the pause before an engine is asked again to delete a volume.
const discardPause = 5 * time.Second

// discard is a removed volume of this node's engine.
type discard struct {
	made    int64     // as in Volume
	retryAt time.Time // zero if the engine does not have it any more
}

// discard lists the removed volumes that the engine may still have.
func (m *Manager) discard(now time.Time) (out []action.Action) {
	var late []*record.Volume
	for k, v := range m.index.Records {
		d := m.discards[k]
		deleted := d != nil && d.made == v.Incarnation && d.retryAt.IsZero()
		switch {
		case k.Engine != m.engine || v.Incarnation == 0:
		case !v.Removed && deleted: // another node took it back, and did not know yet that it is gone
			late = append(late, v)
		case !v.Removed, deleted, d != nil && d.made == v.Incarnation && now.Before(d.retryAt), m.index.MissedBy(v) != nil:
		default:
			m.discards[k] = &discard{v.Incarnation, now.Add(discardPause)}
			out = append(out, action.DiscardOf(v))
		}
	}
	maps.DeleteFunc(m.discards, func(k record.VolumeKey, _ *discard) bool { return m.index.Records[k] == nil })
	slices.SortFunc(late, record.PrimaryFirst)
	for _, v := range late {
		m.host.Put(m.writer.Deleted(v).Record, now)
	}
	slices.SortFunc(out, func(a, b action.Action) int { return cmp.Compare(a.String(), b.String()) })
	return out
}

// RestoreRemoved undoes the removals of volumes whose jobs this node coordinates, if they did not know of these jobs.
func (m *Manager) RestoreRemoved(w *world.World) {
	var missed []*record.Volume
	for _, v := range m.index.Records {
		if j := m.index.MissedBy(v); j != nil && w.Coordinator(j) == m.self {
			missed = append(missed, v)
		}
	}
	slices.SortFunc(missed, record.PrimaryFirst)
	for _, v := range missed {
		next := *v
		next.Removed, next.Unfinished, next.Stamp = false, false, m.writer.First(v.Stamp.Major+1)
		if len(m.index.Volumes[v.Key.Name]) > 0 && !m.index.OthersMount(record.SlotKey{}, v.Key) {
			next.Stamp.Major = uint64(m.index.NextIncarnation(v.Key, w.Now)) // tasks go on with the other copy
		}
		m.log.WithField("volume", v.Key.Name).WithField("job", m.index.MissedBy(v).Spec.Name).Warn("a volume was removed on a node that did not know of its job: keeping it")
		m.host.Put(next.Record, w.Now)
	}
}

// Undeleted lists the removed volumes that the engine may still have, also those that it refused to
// delete a moment ago.
func (m *Manager) Undeleted() (out []action.Discard) {
	for k, v := range m.index.Records {
		if !v.Removed || k.Engine != m.engine || v.Incarnation == 0 || m.index.MissedBy(v) != nil {
			continue
		}
		if d := m.discards[k]; d == nil || d.made != v.Incarnation || !d.retryAt.IsZero() {
			out = append(out, action.DiscardOf(v))
		}
	}
	return out
}

// NoteDiscarded notes that the engine does not have a removed volume any more.
func (m *Manager) NoteDiscarded(a action.Discard, now time.Time) {
	if d := m.discards[a.Volume]; d != nil && d.made == a.Incarnation {
		d.retryAt = time.Time{}
	}
	if v := m.index.Volume(a.Volume); v != nil && v.Removed && v.Incarnation == a.Incarnation {
		m.host.Put(m.writer.Deleted(v).Record, now)
	}
}

// WithdrawVolume returns the records that remove a volume which orch has made in vain. Whole data in it are set aside.
func (m *Manager) WithdrawVolume(name string, now time.Time) ([]gossip.Record, error) {
	var out []*record.Volume
	for _, v := range m.index.Volumes[name] {
		out = append(out, m.writer.Withdraw(v))
	}
	return record.EncodeVolumes(out, now)
}

// RemoveVolume returns the records that remove a named volume from the node, or from all nodes if
// that is "". A copy that jobs use stays until they are removed.
func (m *Manager) RemoveVolume(name string, node api.NodeID, now time.Time) ([]gossip.Record, error) {
	if len(m.index.Unreadable) > 0 {
		return nil, api.Errorf(api.NewerRelease, "node %s cannot read all jobs, and one of them may use volume %s", m.name, name).
			WithHint("ask a node of the latest release, or upgrade this one")
	}
	w, by := m.host.World(now), m.index.JobsMounting(name)
	var out []*record.Volume
	for _, v := range m.index.Volumes[name] {
		if node != "" && !slices.Contains(w.NodesWith(v), node) {
			continue
		}
		if len(by) > 0 && (v.Shared || v == w.PrimaryOf(name) || m.index.OnEachNode(name)) {
			return nil, api.Errorf(api.VolumeInUse, "volume %s is used by %s", name, strings.Join(by, ", ")).
				WithHint(reason.TryRemoveJob)
		}
		gone := m.writer.Remove(v)
		gone.Unused = v.Unused || len(by) > 0
		out = append(out, gone)
	}
	if len(out) == 0 {
		return nil, world.VolumeNotFound(name)
	}
	return record.EncodeVolumes(out, now)
}

// discard deletes a removed volume.
func (f *volumeFlow) discard(a action.Discard) {
	if err := f.Do(effect.DeleteOf(a)); err != nil {
		f.m.log.WithError(err).WithField("volume", a.Volume.Name).Debug("a removed volume cannot be deleted yet, trying again")
		return
	}
	f.m.NoteDiscarded(a, f.Now)
}
