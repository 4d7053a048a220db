package sim

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// This file says to which nodes an agent pushes records, and when. It takes the place of package replica.

// The delays of package replica.
const (
	pushDelay  = 40 * time.Millisecond  // the longest for which it collects records that are due
	hedgeDelay = 50 * time.Millisecond  // until a durable write asks more peers
	hedgeAgain = 250 * time.Millisecond // until it does so again
)

// outbox holds the records that wait to be pushed to one node.
type outbox struct {
	recs    []gossip.Record
	due     time.Duration // when they are pushed
	forward bool          // the node is to pass on what is new to it
}

// inTree reports whether the agent has too many live peers to push to each.
func (a *agent) inTree() bool {
	return len(a.members)-1 > gossip.MaxDirectPeers && len(a.core.Peers.Alive()) > gossip.MaxDirectPeers
}

// spread pushes records to all live nodes, or in a large cluster to the neighbors in the tree, but not back to from. If from is "", the
// records are this node's own, and the nodes that await them need not wait for the next batch.
func (a *agent) spread(recs []gossip.Record, from api.NodeID) {
	if len(recs) == 0 {
		return
	}
	peers := a.peers()
	if len(peers) <= gossip.MaxDirectPeers {
		for _, id := range peers {
			if id != from {
				a.post(id, recs, false, 0)
			}
		}
		return
	}
	var hold time.Duration
	if from == "" {
		hold = a.core.SendDelay(recs...)
		for _, id := range a.core.UrgentRecipients(recs) {
			if slices.Contains(peers, id) {
				a.post(id, recs, true, hold)
			}
		}
	}
	targets := gossip.NewTree(append(peers, a.id)).Targets(a.id, from, a.synced)
	if len(targets) == 0 {
		return
	}
	hold = max(hold, a.pacer.Due(a.now()).Sub(a.now()))
	for _, id := range targets {
		a.post(id, recs, true, hold)
	}
}

// peers returns the other nodes that the agent takes for alive, sorted.
func (a *agent) peers() (ids []api.NodeID) {
	for _, id := range a.core.Peers.Alive() {
		ids = append(ids, api.NodeID(id))
	}
	return ids
}

// post collects records for a node, for the time hold and a moment longer, and then pushes them.
func (a *agent) post(id api.NodeID, recs []gossip.Record, forward bool, hold time.Duration) {
	l, due := a.link(id), a.sim.now+hold+pushDelay
	if h := a.sim.byID[id]; h != nil {
		due += max(0, h.lags-a.sim.now)
	}
	l.out.recs, l.out.forward = append(l.out.recs, recs...), l.out.forward || forward
	if l.out.due != 0 && l.out.due <= due {
		return // an earlier push takes them along
	}
	l.out.due = due
	a.after(due-a.sim.now, func() {
		out := l.out
		if out.due != due {
			return // they have gone with more urgent ones
		}
		l.out = outbox{}
		l.behind = true // until an answer comes; if none does, a sync brings the records
		a.push(id, out.recs, out.forward, func() { l.behind = false })
	})
}

// takePush merges records that another node has pushed. In a large cluster the agent passes on what is new only if that node asks it to.
// In a small one it always does, unlike a real node, so that records arrive in more orders.
func (a *agent) takePush(from api.NodeID, forward bool, recs ...gossip.Record) {
	m := a.table.Merge(a.now(), recs...)
	a.absorb(m)
	if forward || !a.inTree() {
		a.spread(m.Changed, from)
	}
}

// askDisks calls ask with each peer that a durable write asks for its disk. In a small cluster these are all at once. In a large one they
// are need random peers, and then more and more until over returns true.
func (a *agent) askDisks(need int, over func() bool, ask func(api.NodeID)) {
	left := a.peers()
	if len(left) <= gossip.MaxDirectPeers {
		need = len(left)
	} else {
		a.sim.rng.Shuffle(len(left), func(i, j int) { left[i], left[j] = left[j], left[i] })
	}
	var round func(n, next int, pause time.Duration)
	round = func(n, next int, pause time.Duration) {
		n = min(n, len(left))
		for _, id := range left[:n] {
			ask(id)
		}
		left = left[n:]
		if len(left) == 0 {
			return
		}
		a.after(pause, func() {
			if !over() {
				round(next, 2*next, hedgeAgain)
			}
		})
	}
	round(need, 2, hedgeDelay)
}
