package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A rank says where this node stands among the nodes that may coordinate one job. It is computed on first use, since each
// job has its own order of all nodes and most jobs need nothing.
type rank struct {
	w     *world.World
	j     *record.Job
	all   []api.NodeID // the job's ranks, the coordinator first; nil until computed
	above int          // how many nodes rank above this one; -1 if it has no rank itself
}

// compute fills in r.all and r.above, unless that is done.
func (r *rank) compute() {
	if r.all == nil {
		r.all = r.w.Ranks(r.j)
		r.above = slices.Index(r.all, r.w.Self)
	}
}

// mayAct reports whether this node may do anything about the job. It may not while it starts or leaves. Nor may a node
// that has only just started and ranks first, unless it is the only rank.
func (r *rank) mayAct() bool {
	r.compute()
	switch {
	case r.above < 0:
		return false // it is starting or leaving
	case r.above == 0 && len(r.all) > 1 && r.w.Node(r.w.Self).New:
		// The last coordinator may not have heard of this node yet, or may still hold an
		// auction, and no epoch tells their awards apart.
		return false
	}
	return true
}

// higher returns the nodes that rank above this one, the coordinator first.
func (r *rank) higher() []api.NodeID {
	r.compute()
	return r.all[:max(r.above, 0)]
}

// The first ranks of a job ask about an unserved slot together. Each further one waits patiencePerRank longer than the one before.
const (
	firstRanks      = 8
	patiencePerRank = 2 * time.Second
)

// queueTime returns how much longer than its patience a node leaves an unserved slot to that many higher ranks. If an overloaded
// coordinator were asked by hundreds of nodes, it would answer none in time, and all of them would step in.
func queueTime(higher int) time.Duration {
	return time.Duration(max(0, higher+1-firstRanks)) * patiencePerRank
}

// stepInAfter is how long a node keeps asking higher ranks that are connected but silent, before it steps in.
const stepInAfter = 2 * PatienceMin

// stepsIn reports whether this node places the slot with the vacancy v although other nodes rank higher, since none of them
// says that it takes care of the slot. A higher rank that is connected may only be slow, and about to place the slot. If
// both did, a node that is late already would get twice the work, so such a rank is asked for a while longer.
func stepsIn(w *world.World, v *world.Vacancy, higher []api.NodeID) bool {
	connected := func(id api.NodeID) bool { return !w.Node(id).Unsynced }
	return v.StepIn && (w.Now.Sub(v.StepInSince) >= stepInAfter || !slices.ContainsFunc(higher, connected))
}

// higherRanksAreNew reports whether all nodes that rank higher have only just started and do not act yet, while this node does. Then this
// node repairs at once what a death has left unserved. That is worth the risk that a new node does so too, and that a task runs
// twice for a moment. Slots that never ran wait for the new nodes, since many may join while a job is placed.
func higherRanksAreNew(w *world.World, higher []api.NodeID) bool {
	return len(higher) > 0 && !w.Node(w.Self).New && !slices.ContainsFunc(higher, func(id api.NodeID) bool { return !w.Node(id).New })
}

// mayMove reports whether this node moves and updates served slots, given the nodes that rank higher. That is up to the
// coordinator, and since there is no hurry, nobody asks whether it does. But a higher rank that only gossip reaches is
// passed over, since its other links may be broken for good. If two nodes move a slot, it has two instances for a moment.
func mayMove(w *world.World, higher []api.NodeID) bool {
	return !slices.ContainsFunc(higher, func(id api.NodeID) bool { return !w.Node(id).GossipOnly })
}

// startsSpares reports whether this node starts the spares of a job, given the nodes that rank higher. The coordinator may be silent itself.
func startsSpares(w *world.World, higher []api.NodeID) bool {
	return !slices.ContainsFunc(higher, func(id api.NodeID) bool { return !w.Node(id).IsSilent() })
}

// becomesAwarder reports whether this node should become the one that awards the tasks of j, a job that runs at most once.
// It should if the job has tasks to award, its awarder is no longer a member, and this node is the oldest member. Any
// member may have the record of an earlier award, so this node must have compared tables with all of them.
func becomesAwarder(w *world.World, j *record.Job) bool {
	if once := j.Lifecycle().AtMostOnce; !once && !j.Spec.Once() || once && w.AwarderRemains(j) {
		return false
	}

	self := w.Node(w.Self)
	for id, n := range w.Nodes {
		older := cmp.Or(cmp.Compare(n.Joined, self.Joined), cmp.Compare(id, w.Self)) < 0
		knowsMore := id != w.Self && (!n.Alive || n.Unsynced)
		if n.IsMember() && (n.Joined == 0 || knowsMore || older) {
			return false
		}
	}

	for i := range w.Wanted(j) {
		if w.Condition(j, j.Slot(i)) == world.Unserved {
			return true
		}
	}
	return w.IsDue(j)
}
