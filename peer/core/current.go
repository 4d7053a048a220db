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

// This file decides whether a node's view is current, see [world.World.IsCurrent]. It is not while a relay restarts, nor while the node
// catches up after a boot or a stall. The node has caught up when it has synced with all members that it expects, or with a witness, or
// when it has waited in vain. A witness is a member that gossips that its own view is current. So members that are off hold up no node
// that returns to a working cluster, and nodes that were away together do not reassure each other.

const (
	// catchUpPatience is how long a node waits for the next member that it expects. A relay that has said goodbye to the previous boot
	// has a minute to return, and the members behind it then have to meet.
	catchUpPatience = time.Minute + relayGrace
	// catchUpLimit is how long a node waits for all of them.
	catchUpLimit = longestGoodbye

	// A stall of less than lagLimit is a lag, as on a busy machine, where syncs would take long and add to the load. Members that have
	// taken the node for dead have hung up, so it has caught up if a connection is open a moment later.
	lagLimit = 10 * time.Second
	// A stall of sleepAfter or more is a sleep. After a shorter one, a node has that much less patience.
	sleepAfter       = 30 * time.Second
	patiencePerStall = 3 // catchUpPatience / sleepAfter

	// witnessAfter is how long a member has to be a witness. It may have stalled too, and gossip has yet to say so.
	witnessAfter = NewFor
	// meetAfterWitness is how long a node that has a witness still waits for members that it would take for dead. When a network
	// returns, they do not all answer at once.
	meetAfterWitness = 20 * time.Second

	// stallSyncs is how many syncs after a short stall count as a witness. In an overloaded cluster all nodes stall, and must not all
	// sync with each other then. A node also begins no more syncs at a time.
	stallSyncs = 8
	// syncPause is the pause before a node that catches up begins more syncs.
	syncPause = time.Second

	// offAfter is how long a member has to be away before it is not expected. Agents that are killed together see each other die.
	offAfter = 5 * time.Second

	// reclaimTime is how long a node that has returned gets to take back the slots whose tasks it still runs.
	reclaimTime = 5 * time.Second
)

// An absence is why a node has missed what the others did.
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
	witnessAt time.Time           // since when one of them is a witness; zero if none is
	syncAt    time.Time           // when to begin more syncs
}

func newCatchUp(after absence, now time.Time, patience time.Duration) *catchUp {
	return &catchUp{after: after, since: now, patience: patience, until: now.Add(patience), met: map[api.NodeID]bool{}}
}

// Freshness says whether this node's view is current. It notices stalls, and owns the wait for other members after a boot or a stall.
type Freshness struct {
	*basis
	phase *Phase
	peers *Peers

	lastTick   tickTime
	catchUp    *catchUp            // nil once the node has caught up
	off        map[api.NodeID]bool // the members that were gone while the view was current, also in an earlier boot
	offChanged bool                // off has to be stored
}

// catchUpAt returns the node's catchUp, or nil. It also detects a stall that has only just ended, because other goroutines can ask for a
// World before the next tick. Consecutive short stalls start only one catchUp; otherwise a slow node would never act.
func (f *Freshness) catchUpAt(now time.Time) *catchUp {
	stall := f.stallBefore(now)
	switch {
	case !f.phase.acts() || stall == 0 || f.faults.Bug == planted.ActsAfterSleep:
	case stall >= sleepAfter:
		return newCatchUp(slept, now, catchUpPatience)
	case f.catchUp != nil || f.lastTick.late:
	case stall < lagLimit:
		return newCatchUp(lagged, now, patiencePerStall*stall)
	default:
		return newCatchUp(stalled, now, patiencePerStall*stall)
	}
	return f.catchUp
}

// noteSyncs notes with which members a node that is ready has synced, and ends its catchUp if that is over.
func (f *Freshness) noteSyncs(now time.Time) {
	u := f.catchUp
	if u == nil || !f.phase.acts() {
		return
	}

	nodes := f.peers.nodes(now)
	hasWitness := false
	for id, n := range nodes {
		if id == f.cfg.ID || !f.hasMet(u, n, now) {
			continue
		}

		if !u.met[id] {
			u.met[id] = true
			u.until = now.Add(min(u.patience, catchUpLimit-now.Sub(u.since)))
		}
		hasWitness = hasWitness || n.Coordinates() && (!n.Stale || f.faults.Bug == planted.TrustsAnyWitness)
	}

	if hasWitness || u.after == stalled && len(u.met) >= stallSyncs {
		u.witnessAt = cmp.Or(u.witnessAt, now)
	} else {
		u.witnessAt = time.Time{}
	}
	if len(f.awaited(u, nodes, now)) > 0 {
		return
	}

	if !now.Before(u.until) {
		f.log.Info("timed out waiting for other nodes, continuing with the local cluster state")
	}
	f.catchUp = nil
}

// hasMet reports whether this node has synced with n since the absence of u. After a stall, a connection may only seem to be open.
func (f *Freshness) hasMet(u *catchUp, n *world.Node, now time.Time) bool {
	trustsConnection := u.after == booted || u.after == lagged && now.Sub(u.since) >= NewFor
	return u.met[n.ID] || trustsConnection && f.cfg.Cluster.Synced(n.ID) || f.cfg.Cluster.SyncedSince(n.ID, u.since)
}

// awaited returns the members for which u, which may be nil, still waits.
func (f *Freshness) awaited(u *catchUp, nodes map[api.NodeID]*world.Node, now time.Time) (out []*world.Node) {
	switch {
	case u == nil || !now.Before(u.until):
		return nil
	case u.after == booted && (f.cfg.Fresh || f.faults.Bug == planted.ActsAfterBoot):
		return nil
	case u.after == lagged && len(u.met) > 0:
		return nil
	}

	expectsAll := u.after == slept && len(u.met) == 0 // a laptop may lose its network before it sleeps
	for id, n := range nodes {
		expected := expectsAll || n.Up() || !f.off[id]
		if id != f.cfg.ID && n.IsMember() && expected && !f.hasMet(u, n, now) && !u.isVouchedFor(n, now) {
			out = append(out, n)
		}
	}
	return out
}

// isVouchedFor reports whether a witness makes up for a sync with n.
func (u *catchUp) isVouchedFor(n *world.Node, now time.Time) bool {
	if u.witnessAt.IsZero() || now.Sub(u.witnessAt) < witnessAfter {
		return false
	}
	meetBy := u.witnessAt.Add(meetAfterWitness)
	return !now.Before(meetBy) || n.PresenceAt(meetBy, 0) != world.Gone
}

// whyStale returns why the view w may be old and since when, or nil if it is current.
func (f *Freshness) whyStale(w *world.World) (*reason.Reason, time.Time) {
	u := f.catchUpAt(w.Now)
	if awaited := f.awaited(u, w.Nodes, w.Now); len(awaited) > 0 {
		first := slices.MinFunc(awaited, func(a, b *world.Node) int { return cmp.Compare(a.ID, b.ID) })
		whom := reason.FromText(w.NameOf(first.ID))
		if len(awaited) > 1 {
			whom = reason.New(reason.NodeAndMore, whom, len(awaited)-1)
		}
		code := reason.StaleAfterStall
		if u.after == booted {
			code = reason.StaleAfterBoot
		}
		return reason.New(code, f.cfg.Name, whom, u.until.UTC().Format(time.RFC3339)), u.since
	}

	if relay := awaitedRelay(w.Nodes); relay != nil {
		return reason.New(reason.StaleBehindRelay, f.cfg.Name, w.NameOf(relay.ID)), relay.Contact.GoodbyeAt
	}
	return nil, time.Time{}
}

// wasStale reports whether the view was not current when the node last looked. A lag is over before gossip could tell of it.
func (f *Freshness) wasStale() bool {
	u := f.catchUp
	return u != nil && u.after != lagged || awaitedRelay(f.peers.lastNodes) != nil
}

// DueSyncs returns the members with which the caller should begin a sync now, so that this node catches up. They are connected, since a
// new connection begins with a sync anyway.
func (f *Freshness) DueSyncs(now time.Time) (ids []api.NodeID) {
	u := f.catchUp
	if u == nil || u.after == booted || u.after == lagged || !u.witnessAt.IsZero() || now.Before(u.syncAt) {
		return nil
	}

	u.syncAt = now.Add(syncPause)
	for id := range f.peers.lastNodes {
		if id != f.cfg.ID && !u.met[id] && f.cfg.Cluster.Synced(id) {
			ids = append(ids, id)
		}
	}

	self := string(f.cfg.ID) // each node asks other members first
	slices.SortFunc(ids, func(a, b api.NodeID) int { return cmp.Compare(world.Rendezvous(self, a), world.Rendezvous(self, b)) })
	return ids[:min(len(ids), stallSyncs)]
}

// noteOff notes which members are off, so that this node does not wait for them after its next absence.
func (f *Freshness) noteOff(w *world.World) {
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
		if n.IsMember() && n.PresenceAt(w.Now, offAfter) == world.Gone && !f.off[id] {
			f.off[id] = true
			f.offChanged = true
		}
	}
}

// OffMembersToStore returns the members that are off, if they have changed since the last call. The caller stores them for
// [Freshness.LoadOffMembers].
func (f *Freshness) OffMembersToStore() (ids []api.NodeID, changed bool) {
	if !f.offChanged {
		return nil, false
	}
	f.offChanged = false
	return slices.Sorted(maps.Keys(f.off)), true
}

// LoadOffMembers says which members were off when the previous boot ended.
func (f *Freshness) LoadOffMembers(ids []api.NodeID) {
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

// noteStall notes the time of a tick, and reports whether the agent has not run for a while before it. After such a stall, other nodes
// may have acted in this one's place, and it has yet to hear of that. So it catches up, and waits as if it had just become ready.
// A node that is late at every tick waits only once, or no node would act when all of them are slow.
func (f *Freshness) noteStall(now time.Time) (late bool) {
	f.catchUp = f.catchUpAt(now)

	late = f.stallBefore(now) > 0
	if f.phase.acts() && late && !f.lastTick.late {
		f.phase.actsSince = now
	}

	f.lastTick = tickTime{at: now.Round(0), late: late}
	return late
}

// stallBefore returns the time since the last tick if that counts as a stall, and otherwise 0.
func (f *Freshness) stallBefore(now time.Time) time.Duration {
	wall := now.Round(0) // the monotonic clock stands still while a machine sleeps
	if gap := wall.Sub(f.lastTick.at); gap > stallAfter {
		return gap
	}
	return 0
}
