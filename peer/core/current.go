package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file decides whether a node's view is current (see [world.World.IsCurrent]). The view is stale while a relay restarts, and while
// the node catches up after a boot or a stall. The node has caught up once it has synced with all expected members or with a witness,
// or when the wait times out. A witness is a member that gossips that its own view is current. As a result, members that are down do
// not delay a node that returns to a working cluster, and nodes that were down together cannot vouch for each other.

const (
	// catchUpPatience is how long a node waits for the next expected member. A relay that announced a restart to the previous boot has
	// a minute to return, and the members behind it then need time to reconnect.
	catchUpPatience = time.Minute + relayGrace
	// catchUpLimit bounds the total wait for all expected members.
	catchUpLimit = maxRestartWait

	// A stall shorter than lagLimit is a lag, which is typical of a busy host where extra syncs would be slow and add load. Members
	// that considered the node dead have disconnected, so the node has caught up if a connection is still open shortly afterward.
	lagLimit = 10 * time.Second
	// A stall of at least sleepAfter is a sleep. After a shorter stall, the node waits proportionally less.
	sleepAfter       = 30 * time.Second
	patiencePerStall = 3 // catchUpPatience / sleepAfter

	// witnessAfter is how long a member must report a current view before it is believed. It may have stalled too, without gossip
	// showing it yet.
	witnessAfter = NewNodeGrace
	// meetAfterWitness is how long a node with a witness keeps waiting for members that it would otherwise consider dead. Members do
	// not all respond at once when a network recovers.
	meetAfterWitness = 20 * time.Second

	// stallSyncs is the number of syncs that can replace a witness after a short stall. In an overloaded cluster every node stalls, and
	// they must not all sync with each other. It also limits how many syncs a node starts at once.
	stallSyncs = 8
	// syncPause is the pause before a node that catches up begins more syncs.
	syncPause = time.Second

	// knownDownAfter is how long a member must be down before it is no longer expected. The delay is needed because agents that are killed
	// together see each other die.
	knownDownAfter = 5 * time.Second

	// reclaimTime is how long a node that has returned gets to take back the slots whose tasks it still runs.
	reclaimTime = 5 * time.Second
)

// absence is the reason why a node may have missed changes in the cluster.
type absence int

const (
	booted absence = iota
	lagged
	stalled
	slept
)

// A catchUp is a node's wait for other members after an absence.
type catchUp struct {
	after     absence
	since     time.Time           // when the absence ended
	patience  time.Duration       // how long to wait for the next member
	until     time.Time           // when that wait ends
	met       map[api.NodeID]bool // the members with which the node has synced since
	witnessAt time.Time           // when a synced member became a witness; zero if there is none
	syncAt    time.Time           // when to begin more syncs
}

func newCatchUp(after absence, now time.Time, patience time.Duration) *catchUp {
	return &catchUp{after: after, since: now, patience: patience, until: now.Add(patience), met: map[api.NodeID]bool{}}
}

// Freshness tracks whether this node's view of the cluster is current. It detects stalls of the agent, and waits for other members
// after a boot or a stall.
type Freshness struct {
	*basis
	phase *Phase
	peers *Peers

	lastTick   tickTime
	catchUp    *catchUp            // nil once the node has caught up
	off        map[api.NodeID]bool // the members seen to be down while the view was current; kept across boots
	offChanged bool                // off has to be stored
}

// catchUpAt returns the state of the node's wait for other members after a boot or stall, or nil if the node has caught up. It also
// detects a stall that has only just ended, because other goroutines can request a World before the next tick.
func (f *Freshness) catchUpAt(now time.Time) *catchUp {
	stall := f.stallBefore(now)
	switch {
	case !f.phase.isOperating() || stall == 0 || f.faults.Bug == planted.ActsAfterSleep:
		// There is no new stall to react to. Only the simulator sets the planted bug.
	case stall >= sleepAfter:
		return newCatchUp(slept, now, catchUpPatience)
	case f.catchUp != nil || f.lastTick.late:
		// Consecutive short stalls start only one wait. Otherwise a slow node would never act.
	case stall < lagLimit:
		return newCatchUp(lagged, now, patiencePerStall*stall)
	default:
		return newCatchUp(stalled, now, patiencePerStall*stall)
	}
	return f.catchUp
}

// noteSyncs advances the node's catch-up after a boot or stall. It records the members that the node has synced with, and whether one
// of them is a witness, meaning that its own view is current. The catch-up ends when no member is left to wait for.
func (f *Freshness) noteSyncs(now time.Time) {
	wait := f.catchUp
	if wait == nil || !f.phase.isOperating() {
		return
	}

	nodes := f.peers.nodes(now)
	hasWitness := false
	for id, n := range nodes {
		if id == f.cfg.ID || !f.hasSyncedWith(wait, n, now) {
			continue
		}

		if !wait.met[id] {
			// Each newly synced member extends the wait, up to the overall limit.
			wait.met[id] = true
			wait.until = now.Add(min(wait.patience, catchUpLimit-now.Sub(wait.since)))
		}

		// A member with a stale view cannot be a witness. Only the simulator sets the planted bug.
		hasWitness = hasWitness || n.Coordinates() && (!n.Stale || f.faults.Bug == planted.TrustsAnyWitness)
	}

	if hasWitness || wait.after == stalled && len(wait.met) >= stallSyncs {
		wait.witnessAt = cmp.Or(wait.witnessAt, now)
	} else {
		wait.witnessAt = time.Time{}
	}
	if len(f.membersToSync(wait, nodes, now)) > 0 {
		return
	}

	if !now.Before(wait.until) {
		f.log.Info("timed out waiting for other nodes, continuing with the local cluster state")
	}
	f.catchUp = nil
}

// hasSyncedWith reports whether this node has synced with the given node since its boot or stall. An already synced connection is enough
// after a boot, or if it has survived a brief lag. After a longer stall the connection may only appear to be open, so a new sync is
// required.
func (f *Freshness) hasSyncedWith(wait *catchUp, n *world.Node, now time.Time) bool {
	trustsConnection := wait.after == booted || wait.after == lagged && now.Sub(wait.since) >= NewNodeGrace
	return wait.met[n.ID] || trustsConnection && f.cfg.Cluster.Synced(n.ID) || f.cfg.Cluster.SyncedSince(n.ID, wait.since)
}

// membersToSync returns the members that this node must still sync with before its view is current after a boot or stall. It returns nil if
// there is no catch-up in progress, or if it has timed out.
func (f *Freshness) membersToSync(wait *catchUp, nodes map[api.NodeID]*world.Node, now time.Time) (out []*world.Node) {
	switch {
	case wait == nil || !now.Before(wait.until):
		return nil
	case wait.after == booted && (f.cfg.Fresh || f.faults.Bug == planted.ActsAfterBoot):
		// The first node of a new cluster has missed nothing. Only the simulator sets the planted bug.
		return nil
	case wait.after == lagged && len(wait.met) > 0:
		// After a brief lag, one member is enough.
		return nil
	}

	// Members that were already down are normally not expected. But a laptop may lose its network before it sleeps, which makes every
	// member look down.
	expectsAll := wait.after == slept && len(wait.met) == 0
	for id, n := range nodes {
		expected := expectsAll || n.Up() || !f.off[id]
		if id != f.cfg.ID && n.IsMember() && expected && !f.hasSyncedWith(wait, n, now) && !wait.isVouchedFor(n, now) {
			out = append(out, n)
		}
	}
	return out
}

// isVouchedFor reports whether this node can stop waiting for the given node, because it has synced with a witness, a member with a
// current view. A node that would otherwise be considered dead first gets meetAfterWitness to reconnect.
func (u *catchUp) isVouchedFor(n *world.Node, now time.Time) bool {
	if u.witnessAt.IsZero() || now.Sub(u.witnessAt) < witnessAfter {
		return false
	}
	meetBy := u.witnessAt.Add(meetAfterWitness)
	return !now.Before(meetBy) || n.PresenceAt(meetBy, 0) != world.Gone
}

// whyStale returns the reason why this node's view may be out of date, and the time since which that has applied. The reason is nil if
// the view is current.
func (f *Freshness) whyStale(w *world.World) (*reason.Reason, time.Time) {
	wait := f.catchUpAt(w.Now)
	if awaited := f.membersToSync(wait, w.Nodes, w.Now); len(awaited) > 0 {
		first := slices.MinFunc(awaited, func(a, b *world.Node) int { return cmp.Compare(a.ID, b.ID) })
		names := reason.FromText(w.NameOf(first.ID))
		if len(awaited) > 1 {
			names = reason.New(reason.NodeAndMore, names, len(awaited)-1)
		}
		code := reason.StaleAfterStall
		if wait.after == booted {
			code = reason.StaleAfterBoot
		}
		return reason.New(code, f.cfg.Name, names, wait.until.UTC().Format(time.RFC3339)), wait.since
	}

	if relay := awaitedRelay(w.Nodes); relay != nil {
		return reason.New(reason.StaleBehindRelay, f.cfg.Name, w.NameOf(relay.ID)), relay.Contact.GoodbyeAt
	}
	return nil, time.Time{}
}

// wasStale reports whether the view was stale at the last tick. Brief lags are ignored, because they end before gossip could report
// them.
func (f *Freshness) wasStale() bool {
	wait := f.catchUp
	return wait != nil && wait.after != lagged || awaitedRelay(f.peers.lastNodes) != nil
}

// DueSyncs returns the members that the caller should sync with now, so that this node catches up after a stall. It returns only
// connected members, because a new connection starts with a sync anyway.
func (f *Freshness) DueSyncs(now time.Time) (ids []api.NodeID) {
	wait := f.catchUp
	if wait == nil || wait.after == booted || wait.after == lagged || !wait.witnessAt.IsZero() || now.Before(wait.syncAt) {
		return nil
	}

	wait.syncAt = now.Add(syncPause)
	for id := range f.peers.lastNodes {
		if id != f.cfg.ID && !wait.met[id] && f.cfg.Cluster.Synced(id) {
			ids = append(ids, id)
		}
	}

	// Order the members differently on each node, to spread the load.
	self := string(f.cfg.ID)
	slices.SortFunc(ids, func(a, b api.NodeID) int { return cmp.Compare(world.Rendezvous(self, a), world.Rendezvous(self, b)) })
	return ids[:min(len(ids), stallSyncs)]
}

// noteDownMembers updates the set of members that are known to be down, so that this node does not wait for them after its next boot or
// stall. Members are added only while the view is current.
func (f *Freshness) noteDownMembers(w *world.World) {
	for id := range f.off {
		if n := w.Node(id); n.Up() || !n.IsMember() {
			delete(f.off, id)
			f.offChanged = true
		}
	}
	if !w.IsCurrent() {
		return
	}

	for id, n := range w.Nodes {
		if n.IsMember() && n.PresenceAt(w.Now, knownDownAfter) == world.Gone && !f.off[id] {
			f.off[id] = true
			f.offChanged = true
		}
	}
}

// DownMembersToStore returns the members that are known to be down, if the set has changed since the last call. The caller stores them
// for [Freshness.LoadDownMembers].
func (f *Freshness) DownMembersToStore() (ids []api.NodeID, changed bool) {
	if !f.offChanged {
		return nil, false
	}
	f.offChanged = false
	return slices.Sorted(maps.Keys(f.off)), true
}

// LoadDownMembers restores the set of members that were down when the previous boot ended.
func (f *Freshness) LoadDownMembers(ids []api.NodeID) {
	for _, id := range ids {
		f.off[id] = true
	}
}

// stallAfter is the gap between two ticks that counts as a stall of the agent: other nodes may have stepped in for it meanwhile.
const stallAfter = plan.PatienceMin

// tickTime says when a node last ticked, so that it notices a stall.
type tickTime struct {
	at   time.Time // by the wall clock
	late bool      // that tick came after a stall
}

// noteStall records the time of a tick, and reports whether the agent was stalled before it. Other nodes may have acted in its place
// during a stall, so the node catches up and waits as if it had just become ready. Consecutive late ticks cause only one wait;
// otherwise no node would act when all nodes are slow.
func (f *Freshness) noteStall(now time.Time) (late bool) {
	f.catchUp = f.catchUpAt(now)

	late = f.stallBefore(now) > 0
	if f.phase.isOperating() && late && !f.lastTick.late {
		f.phase.actsSince = now
	}

	f.lastTick = tickTime{at: now.Round(0), late: late}
	return late
}

// stallBefore returns the time since the last tick if that counts as a stall, and otherwise 0.
func (f *Freshness) stallBefore(now time.Time) time.Duration {
	wall := now.Round(0) // the monotonic clock stands still while a host sleeps
	if gap := wall.Sub(f.lastTick.at); gap > stallAfter {
		return gap
	}
	return 0
}
