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
	replicaCheckPause  = 5 * time.Second  // between two checks of which copies are wanted or due
	replaceAfter       = 10 * time.Minute // a node that is unreachable for longer has its copy replaced, and gets no new one
	refusedFor         = 2 * time.Minute  // how long a node that has refused a copy is not asked again
	firstSnapshotPause = 10 * time.Second // between two tries to send a copy its first snapshot
	divergedPause      = time.Minute      // the longest that an old primary waits for its first update, whatever the interval
	staleGrace         = time.Minute      // a copy may miss one update, and be this much later, before users are told
)

// settings holds a volume group's replication settings: the number of copies, the interval between snapshots, and how long tasks may be
// paused for a snapshot.
type settings struct {
	count           int
	every, maxPause time.Duration
}

// A replication is what a primary remembers about the copies of one volume group.
type replication struct {
	record.VolumeGroup
	settings
	flow    *flow.Flow // nil between tries
	stopped bool       // the flow was canceled
	began   time.Time  // when this node began to replicate the group
	due     time.Time  // when the next update is due

	// By the id of a copy's engine.

	snapshotTimes map[string]time.Time // the time of the last snapshot that the copy has received
	failures      map[string]string    // why the last update of the copy failed, or ""
	refusedUntil  map[string]time.Time // the engine has refused a copy, and is not asked again until then
	newer         map[string]bool      // the copy has data that this node never sent
}

// checkReplicas returns the due replication actions: updates from this node's primaries, and publishing the snapshot times of its copies.
// It runs at most once per replicaCheckPause.
func (m *Manager) checkReplicas(w *world.World) []action.Action {
	if m.engine == "" || w.Now.Before(m.replicaCheckAt) {
		return nil
	}
	m.replicaCheckAt = w.Now.Add(replicaCheckPause)
	return slices.Concat(m.dueReplications(w), m.dueSnapshotTimes(w))
}

// dueReplications returns a Replicate action for each local primary volume group whose next update is due, or whose settings have changed.
func (m *Manager) dueReplications(w *world.World) (out []action.Action) {
	seen := map[string]bool{}
	for _, name := range m.index.ReplicatedVolumes() {
		if seen[name] || !m.isSource(w, name) {
			continue
		}

		g := policy.Replicas(w).CopyGroupOf(name)
		for _, name := range g.Volumes {
			seen[name] = true
		}

		migrating := slices.ContainsFunc(g.Volumes, func(name string) bool { return m.isMigrating(name, w.Now) })
		if !m.holdsLeases(w, g.Volumes) || len(m.replicating(g.Volumes)) > 0 || migrating {
			continue
		}

		state := m.ensureReplication(g, w.Now)

		// A former primary sets its unreplicated writes aside only during an update, so do not wait for a long interval.
		if soon := w.Now.Add(divergedPause); state.due.After(soon) && m.hasUntriedDiverged(w, state) {
			state.due = soon
		}
		if next := settingsOf(w, g); next != state.settings || !w.Now.Before(state.due) {
			state.VolumeGroup, state.settings = g, next
			out = append(out, action.Replicate{VolumeGroup: g})
		}
	}

	maps.DeleteFunc(m.replications, func(name string, state *replication) bool { return !seen[name] && state.flow == nil })
	return out
}

// hasUntriedDiverged reports whether a reachable former primary has become a copy of the group and has not been sent an update yet.
func (m *Manager) hasUntriedDiverged(w *world.World, state *replication) bool {
	return slices.ContainsFunc(state.Volumes, func(name string) bool {
		return slices.ContainsFunc(m.index.Volumes[name], func(v *record.Volume) bool {
			_, tried := state.failures[v.Key.Engine]
			return v.Role() == record.RoleDiverged && !tried && w.IsReachable(v)
		})
	})
}

// isMigrating reports whether an attempt to migrate the named volume is due or in progress. It returns false between attempts, so that
// replication continues even if the migration never succeeds.
func (m *Manager) isMigrating(name string, now time.Time) bool {
	state := m.migrations[name]
	return state != nil && (state.flow != nil || !now.Before(state.retryAt))
}

// isSource reports whether this node manages the named volume's primary, and the primary holds current data to replicate.
func (m *Manager) isSource(w *world.World, name string) bool {
	primary := record.PrimaryOf(m.index.Volumes[name])
	return m.manages(w, primary) && !primary.Unused && !w.LacksPrimary(name) && w.HasData(name)
}

// manages reports whether this node is responsible for the volume, which may be nil. If several nodes share the volume's engine, only one
// of them is responsible.
func (m *Manager) manages(w *world.World, v *record.Volume) bool {
	return v != nil && v.Key.Engine == m.engine && w.NodeOfVolume(v) == m.self
}

// ensureReplication returns the group's replication state. It creates a fresh state if there is none, or if the group's volumes have
// changed.
func (m *Manager) ensureReplication(group record.VolumeGroup, now time.Time) *replication {
	state := m.replications[group.Volumes[0]]
	if state == nil || !slices.Equal(state.Volumes, group.Volumes) {
		state = &replication{
			began: now, snapshotTimes: map[string]time.Time{}, failures: map[string]string{},
			refusedUntil: map[string]time.Time{}, newer: map[string]bool{},
		}
		m.replications[group.Volumes[0]] = state
	}
	return state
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

// replicaEngines lists the engines that have copies of a volume group, best first, and counts the usable ones. A copy is usable if its node
// could run the group's tasks. Usable copies come first. Ties go to the newest snapshot, and then to the oldest copy, which has the longest
// history.
func (m *Manager) replicaEngines(w *world.World, state *replication) (engines []string, usable int) {
	for _, name := range state.Volumes {
		for _, v := range m.index.Volumes[name] {
			if v.IsReplica() && !slices.Contains(engines, v.Key.Engine) {
				engines = append(engines, v.Key.Engine)
			}
		}
	}

	isUsable := map[string]bool{}
	for _, engine := range engines {
		if n := w.NodeOfEngine(engine); n != nil && m.canHoldReplica(w, state.VolumeGroup, n) {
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
		return cmp.Or(state.snapshotTimes[b].Compare(state.snapshotTimes[a]),
			cmp.Compare(m.index.VolumeCreatedAt(state.Volumes[0], a), m.index.VolumeCreatedAt(state.Volumes[0], b)), strings.Compare(a, b))
	})
	return engines, len(isUsable)
}

// AcceptsReplica reports whether this node should accept a snapshot of the volume from the sender. The table must list this engine as a
// copy and the sender as the primary. Otherwise a late message could revive a removed copy, or an old primary could overwrite newer data.
// It also returns the incarnation that the engine should store with the copy.
//
// A node that is not ready accepts nothing. An update converts a copy written by an older version of orch, and an upgrade rolls back to
// that version if the node does not become ready.
func (m *Manager) AcceptsReplica(volume string, sender api.NodeID, now time.Time) (incarnation int64, ok bool) {
	own := m.index.Volume(record.VolumeKey{Name: volume, Engine: m.engine})
	primary := record.PrimaryOf(m.index.Volumes[volume])
	if m.bug == planted.AcceptsAnyReplica { // only the simulator plants bugs
		return 1, true
	}
	if primary == nil || !m.index.HasReplica(volume, m.engine) {
		return 0, false
	}

	if w := m.host.World(now); w.NotReady != nil || w.Node(sender).Engine() != primary.Key.Engine {
		return 0, false
	}
	return own.Incarnation, true
}

// canHoldReplica reports whether the node is suitable for a copy of the volume group. It must be a member that is not leaving and has not
// been unreachable for long. It must also be able to run the group's writing tasks after a failover.
func (m *Manager) canHoldReplica(w *world.World, group record.VolumeGroup, n *world.Node) bool {
	longAway := !n.Up() && w.Now.Sub(n.AbsentSince) >= replaceAfter
	if !n.IsMember() || n.State == world.StateLeaving || longAway {
		return false
	}
	return !slices.ContainsFunc(policy.Replicas(w).WriterSlots(group), func(k record.SlotKey) bool {
		j := m.index.Jobs[k.Job]
		lacksDriver := !slices.Contains(n.Drivers, j.Spec.Driver) && n.Up()
		return lacksDriver || w.WhyConstraintUnmet(j, n) != nil || w.WhyCannotRead(n, k) != nil
	})
}

// replicaRecord returns the record of a copy of the named volume on a node's engine, and whether that record has yet to be stored.
func (m *Manager) replicaRecord(name string, node *world.Node, now time.Time) (v *record.Volume, isNew bool) {
	key := record.VolumeKey{Name: name, Engine: node.Engine()}
	old := m.index.Volume(key)
	if old.IsReplica() {
		return old, false
	}

	incarnation := m.index.NextVolumeIncarnation(key, now)
	if old != nil && old.Replica && old.Incarnation != 0 {
		// The node has not confirmed the removal, so it may yet promote that copy. [record.Overruling] has to win then.
		incarnation = int64(old.Stamp.Major) + 1
	}

	next := record.Volume{
		Node: node.ID, NodeName: node.Name, Driver: "local", Incarnation: incarnation, Key: key, Stamp: m.writer.First(uint64(incarnation)),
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

// refusedReplica returns the record that cancels a copy whose engine refused the first snapshot. A former primary, or a volume that was
// created for read-only tasks, becomes a regular volume again and keeps its data.
func (m *Manager) refusedReplica(v *record.Volume) *record.Volume {
	if !v.WasLeft() && !v.ForReaders {
		return m.writer.Withdraw(v)
	}
	next := *v
	next.UndoReplica()
	next.Stamp = m.writer.Next(v.Stamp)
	return &next
}

// whyNotReplicated returns the most important problem with a volume group's copies, for display to users, or nil if there is none. The
// placement failure, if not nil, explains why no further copy could be added.
func (m *Manager) whyNotReplicated(w *world.World, state *replication, placementFailure *reason.Reason) *reason.Reason {
	engines, usable := m.replicaEngines(w, state)
	if newer := m.newerReplicas(state.VolumeGroup, w.Now); len(newer) > 0 {
		return whyBehind(w, m.index.LeadingSlot(state.VolumeGroup), newer[0])
	}
	if usable < state.count && placementFailure != nil {
		return reason.New(reason.FewReplicas, usable, state.count, placementFailure)
	}

	// A copy is reported as stale once it has missed two updates and the grace period has passed.
	staleBefore := w.Now.Add(-2*state.every - staleGrace)
	for i, engine := range engines {
		n, snapshotTime := w.NodeOfEngine(engine), state.snapshotTimes[engine]
		if n == nil || snapshotTime.After(staleBefore) || state.began.After(staleBefore) {
			continue
		}

		keepsFailing := state.failures[engine] != "" && staysUp(n) && w.Now.Sub(n.Since) > staleGrace

		// An unreachable surplus copy is harmless. A reachable one that keeps failing is reported, because tasks can read it.
		if i >= state.count && !keepsFailing {
			continue
		}

		_, obstacle := m.blocksGroup(w, state, n)
		why := cmp.Or(obstacle.String(), state.failures[engine], "the node has not responded")
		if !n.Up() {
			why = reason.New(reason.ReplicaNodeUnreachable, n.AbsentSince.UTC().Format(time.RFC3339)).String()
		}

		if snapshotTime.IsZero() {
			return reason.New(reason.NoReplicaYet, w.NameOf(n.ID), why)
		}
		return reason.New(reason.StaleReplica, w.NameOf(n.ID), snapshotTime.UTC().Format(time.RFC3339), why)
	}

	if mounts := mountsOf(w, state.VolumeGroup); len(mounts) > 0 {
		return reason.New(reason.MountsNotReplicated, mounts)
	}
	return nil
}

// ReplicateNow schedules an update of a volume's copies for the next tick, because the given node has found its copy damaged. It reports
// whether this node currently replicates the volume, whether an update is in progress, and why the last update of that node's copy failed.
func (m *Manager) ReplicateNow(volume string, node api.NodeID, now time.Time) (replicated, busy bool, fault string) {
	if m.isMigrating(volume, now) { // a migration repairs the target's copy, and the new primary the others
		return false, false, ""
	}

	for _, t := range m.replications {
		if !slices.Contains(t.Volumes, volume) {
			continue
		}
		t.due, m.replicaCheckAt = time.Time{}, time.Time{}
		replicated = true
		busy = t.flow != nil
		fault = t.failures[m.host.World(now).Node(node).Engine()]
	}
	return replicated, busy, fault
}
