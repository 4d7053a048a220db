package volumes

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	replicaCheckPause  = 5 * time.Second  // between two checks of which replicas are wanted or due
	replaceAfter       = 10 * time.Minute // a node that is away for longer has its replica replaced, and gets no new one
	refusedFor         = 2 * time.Minute  // how long a node that has refused a replica is not asked again
	firstSnapshotPause = 10 * time.Second // between two tries to send a replica its first snapshot
	divergedPause      = time.Minute      // the longest that an old primary waits for its first update, whatever the interval
	staleGrace         = time.Minute      // a replica may miss one update, and be this much later, before users are told
)

// settings is what the volumes of a group demand of its replication: the number of replicas, the interval between snapshots, and the
// longest time for which tasks may be paused to take one.
type settings struct {
	count           int
	every, maxPause time.Duration
}

// A replication is what a primary remembers about the replicas of one volume group.
type replication struct {
	record.VolumeGroup
	settings
	flow    *flow.Flow // nil between tries
	stopped bool       // the flow was cancelled
	began   time.Time  // when this node began to replicate the group
	due     time.Time  // when the next update is due

	// By the id of a replica's engine.

	snapshotTimes map[string]time.Time // the time of the last snapshot that the replica has received
	failures      map[string]string    // why the last update of the replica failed, or ""
	refusedUntil  map[string]time.Time // the engine has refused a replica, and is not asked again until then
	newer         map[string]bool      // the replica has data that this node never sent
}

// checkReplicas returns the due replications of this node's primaries, and the snapshot times that its replicas have to record. It checks
// only once in replicaCheckPause.
func (m *Manager) checkReplicas(w *world.World) []action.Action {
	if m.engine == "" || w.Now.Before(m.replicaCheckAt) {
		return nil
	}
	m.replicaCheckAt = w.Now.Add(replicaCheckPause)
	return slices.Concat(m.dueReplications(w), m.dueSnapshotTimes(w))
}

// dueReplications returns an action for each volume group with its primary here whose next update is due, or whose policy has changed.
func (m *Manager) dueReplications(w *world.World) (out []action.Action) {
	kept := map[string]bool{}
	for _, name := range m.index.ReplicatedVolumes() {
		if kept[name] || !m.isSource(w, name) {
			continue
		}

		g := policy.Replicas(w).CopyGroupOf(name)
		for _, name := range g.Volumes {
			kept[name] = true
		}

		migrating := slices.ContainsFunc(g.Volumes, func(name string) bool { return m.isMigrating(name, w.Now) })
		if !m.holds(w, g.Volumes) || len(m.replicating(g.Volumes)) > 0 || migrating {
			continue
		}

		t := m.ensureReplication(g, w.Now)
		if soon := w.Now.Add(divergedPause); t.due.After(soon) && m.hasUntriedDiverged(w, t) {
			t.due = soon
		}
		if next := settingsOf(w, g); next != t.settings || !w.Now.Before(t.due) {
			t.VolumeGroup, t.settings = g, next
			out = append(out, action.Replicate{VolumeGroup: g})
		}
	}

	maps.DeleteFunc(m.replications, func(name string, t *replication) bool { return !kept[name] && t.flow == nil })
	return out
}

// hasUntriedDiverged reports whether an old primary in reach has become a replica of a group, and no update was sent to it yet.
func (m *Manager) hasUntriedDiverged(w *world.World, t *replication) bool {
	return slices.ContainsFunc(t.Volumes, func(name string) bool {
		return slices.ContainsFunc(m.index.Volumes[name], func(v *record.Volume) bool {
			_, tried := t.failures[v.Key.Engine]
			return v.Role() == record.RoleDiverged && !tried && w.IsReachable(v)
		})
	})
}

// isMigrating reports whether a try to migrate the named volume is due or under way. Between tries replication goes on,
// since a migration may fail for good.
func (m *Manager) isMigrating(name string, now time.Time) bool {
	t := m.migrations[name]
	return t != nil && (t.flow != nil || !now.Before(t.retryAt))
}

// isSource reports whether this node manages the primary of the named volume, and that has the tasks' current data.
func (m *Manager) isSource(w *world.World, name string) bool {
	primary := record.PrimaryOf(m.index.Volumes[name])
	return m.manages(w, primary) && !primary.Unused && !w.LacksPrimary(name) && w.HasData(name)
}

// manages reports whether v, which may be nil, is on this node's engine, and this node acts for it among those that
// share the engine.
func (m *Manager) manages(w *world.World, v *record.Volume) bool {
	return v != nil && v.Key.Engine == m.engine && w.NodeOfVolume(v) == m.self
}

// ensureReplication returns the state of the replication of g. It begins anew if the group's volumes have changed.
func (m *Manager) ensureReplication(g record.VolumeGroup, now time.Time) *replication {
	t := m.replications[g.Volumes[0]]
	if t == nil || !slices.Equal(t.Volumes, g.Volumes) {
		t = &replication{
			began: now, snapshotTimes: map[string]time.Time{}, failures: map[string]string{},
			refusedUntil: map[string]time.Time{}, newer: map[string]bool{},
		}
		m.replications[g.Volumes[0]] = t
	}
	return t
}

// replicating lists the replications with a running flow that include one of the volumes.
func (m *Manager) replicating(volumes []string) (out []*replication) {
	for _, t := range m.replications {
		if t.flow != nil && slices.ContainsFunc(volumes, func(name string) bool { return slices.Contains(t.Volumes, name) }) {
			out = append(out, t)
		}
	}
	return out
}

// cancelReplication cancels the flows that replicate any of the volumes, and reports whether none was running.
func (m *Manager) cancelReplication(volumes []string) bool {
	all := m.replicating(volumes)
	for _, t := range all {
		t.stopped = true
		t.flow.Cancel()
	}
	return len(all) == 0
}

// replicaEngines lists the engines with replicas of a volume group, best first: those whose nodes could run its tasks, then those with
// the newest snapshot, then the oldest replicas, which have the longest history. Usable is how many could run the tasks.
func (m *Manager) replicaEngines(w *world.World, t *replication) (engines []string, usable int) {
	for _, name := range t.Volumes {
		for _, v := range m.index.Volumes[name] {
			if v.IsReplica() && !slices.Contains(engines, v.Key.Engine) {
				engines = append(engines, v.Key.Engine)
			}
		}
	}

	isUsable := map[string]bool{}
	for _, engine := range engines {
		if n := w.NodeOfEngine(engine); n != nil && m.canHoldReplica(w, t.VolumeGroup, n) {
			isUsable[engine] = true
		}
	}

	slices.SortFunc(engines, func(a, b string) int {
		switch {
		case isUsable[a] && !isUsable[b]:
			return -1
		case isUsable[b] && !isUsable[a]:
			return 1
		}
		return cmp.Or(t.snapshotTimes[b].Compare(t.snapshotTimes[a]),
			cmp.Compare(m.index.VolumeCreatedAt(t.Volumes[0], a), m.index.VolumeCreatedAt(t.Volumes[0], b)), strings.Compare(a, b))
	})
	return engines, len(isUsable)
}

// AcceptsReplica reports whether this node should accept replication of a volume from another node: the table has to name this engine as
// a replica, and the sender as the primary. Otherwise a late message could bring a removed replica back, or an old primary could
// overwrite newer data. It also returns the incarnation that the engine should store with the replica.
//
// A node that is not ready accepts none. An update converts a replica of an earlier release, and an upgrade goes back to that release
// if the node does not become ready.
func (m *Manager) AcceptsReplica(volume string, from api.NodeID, now time.Time) (incarnation int64, ok bool) {
	own := m.index.Volume(record.VolumeKey{Name: volume, Engine: m.engine})
	primary := record.PrimaryOf(m.index.Volumes[volume])
	if m.bug == planted.AcceptsAnyReplica {
		return 1, true
	}
	if primary == nil || !m.index.HasReplica(volume, m.engine) {
		return 0, false
	}

	if w := m.host.World(now); w.NotReady != nil || w.Node(from).Engine() != primary.Key.Engine {
		return 0, false
	}
	return own.Incarnation, true
}

// canHoldReplica reports whether n is fit for a replica of a volume group: it is a member that has not been away for long, and could run
// the tasks that write if the primary were lost.
func (m *Manager) canHoldReplica(w *world.World, g record.VolumeGroup, n *world.Node) bool {
	longAway := !n.Up() && w.Now.Sub(n.AbsentSince) >= replaceAfter
	if !n.IsMember() || n.State == world.StateLeaving || longAway {
		return false
	}
	return !slices.ContainsFunc(policy.Replicas(w).WriterSlots(g), func(k record.SlotKey) bool {
		j := m.index.Jobs[k.Job]
		lacksDriver := !slices.Contains(n.Drivers, j.Spec.Driver) && n.Up()
		return lacksDriver || w.WhyMisfit(j, n) != nil || w.WhyCannotRead(n, k) != nil
	})
}

// replicaRecord returns the record of a replica of the named volume on a node's engine, and whether that record has yet to be stored.
func (m *Manager) replicaRecord(name string, on *world.Node, now time.Time) (v *record.Volume, isNew bool) {
	key := record.VolumeKey{Name: name, Engine: on.Engine()}
	old := m.index.Volume(key)
	if old.IsReplica() {
		return old, false
	}

	incarnation := m.index.NextVolumeIncarnation(key, now)
	if old != nil && old.Replica && old.Incarnation != 0 {
		// The node has not confirmed the removal, so it may yet promote that replica. [record.Overruling] has to win then.
		incarnation = int64(old.Stamp.Major) + 1
	}

	next := record.Volume{
		Node: on.ID, NodeName: on.Name, Driver: "local", Incarnation: incarnation, Key: key, Stamp: m.writer.First(uint64(incarnation)),
	}
	if old.Exists() { // an old primary, which its tasks have left
		next = *old
		next.Stamp = m.writer.Next(old.Stamp)
	}

	if primary := record.PrimaryOf(m.index.Volumes[name]); primary != nil {
		next.Options = primary.Options
	}
	next.Inherit(m.index.Volumes[name])
	next.BecomeReplica()
	return &next, true
}

// refusedReplica returns the record that undoes the replica v, whose engine has refused the first snapshot. If v is an old primary or
// was created for readers, it goes back to being an original, and keeps its data.
func (m *Manager) refusedReplica(v *record.Volume) *record.Volume {
	if !v.WasLeft() && !v.ForReaders {
		return m.writer.Withdraw(v)
	}
	next := *v
	next.UndoReplica()
	next.Stamp = m.writer.Next(v.Stamp)
	return &next
}

// whyNotReplicated returns what users should be told is wrong with the replicas of a volume group, or nil. Lacks is why no further
// replica could be placed, or nil.
func (m *Manager) whyNotReplicated(w *world.World, t *replication, lacks *reason.Reason) *reason.Reason {
	engines, usable := m.replicaEngines(w, t)
	if newer := m.newerReplicas(t.VolumeGroup, w.Now); len(newer) > 0 {
		return whyBehind(w, m.index.LeadingSlot(t.VolumeGroup), newer[0])
	}
	if usable < t.count && lacks != nil {
		return reason.New(reason.FewReplicas, usable, t.count, lacks)
	}

	late := w.Now.Add(-2*t.every - staleGrace)
	for i, engine := range engines {
		n, at := w.NodeOfEngine(engine), t.snapshotTimes[engine]
		if n == nil || at.After(late) || t.began.After(late) {
			continue
		}

		keepsFailing := t.failures[engine] != "" && staysUp(n) && w.Now.Sub(n.Since) > staleGrace
		if i >= t.count && !keepsFailing { // a surplus replica may be away, but tasks can read one that is not
			continue
		}

		_, obstacle := m.blocksGroup(w, t, n)
		why := cmp.Or(obstacle.String(), t.failures[engine], "the node has not responded")
		if !n.Up() {
			why = reason.New(reason.ReplicaNodeAway, n.AbsentSince.UTC().Format(time.RFC3339)).String()
		}

		if at.IsZero() {
			return reason.New(reason.NoReplicaYet, w.NameOf(n.ID), why)
		}
		return reason.New(reason.StaleReplica, w.NameOf(n.ID), at.UTC().Format(time.RFC3339), why)
	}

	if mounts := mountsOf(w, t.VolumeGroup); len(mounts) > 0 {
		return reason.New(reason.MountsNotReplicated, mounts)
	}
	return nil
}

// ReplicateNow makes the replication of a volume due at the next tick, since the node on has found its replica damaged. Kept is false if
// this node does not replicate the volume now. Busy says that an update is under way, and fault why the last one did not reach that node.
func (m *Manager) ReplicateNow(volume string, on api.NodeID, now time.Time) (kept, busy bool, fault string) {
	if m.isMigrating(volume, now) { // a migration repairs the target's replica, and the new primary the others
		return false, false, ""
	}

	for _, t := range m.replications {
		if !slices.Contains(t.Volumes, volume) {
			continue
		}
		t.due, m.replicaCheckAt = time.Time{}, time.Time{}
		kept = true
		busy = t.flow != nil
		fault = t.failures[m.host.World(now).Node(on).Engine()]
	}
	return kept, busy, fault
}
