package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// rank is this node's position among the nodes that may coordinate one job. It is computed lazily, because each job orders the nodes
// differently and most jobs need no action.
type rank struct {
	w     *world.World
	j     *record.Job
	all   []api.NodeID // the job's ranks, the coordinator first; nil until computed
	above int          // how many nodes rank above this one; -1 if it has no rank itself
}

// compute calculates the ranking on first use.
func (r *rank) compute() {
	if r.all == nil {
		r.all = r.w.Ranks(r.j)
		r.above = slices.Index(r.all, r.w.Self)
	}
}

// mayAct reports whether this node may schedule the job. A node that is starting or leaving may not. A node that has just become ready
// and ranks first must also wait, unless no other node can coordinate.
func (r *rank) mayAct() bool {
	r.compute()
	switch {
	case r.above < 0:
		return false // this node is starting or leaving
	case r.above == 0 && len(r.all) > 1 && r.w.Node(r.w.Self).New:
		// The previous coordinator may not know about this node yet, or may still be running an auction. Both nodes would award the
		// same epoch.
		return false
	}
	return true
}

// higher returns the nodes that rank above this one, the coordinator first.
func (r *rank) higher() []api.NodeID {
	r.compute()
	return r.all[:max(r.above, 0)]
}

// The top firstRanks nodes ask about an unserved slot without extra delay. Each further rank waits patiencePerRank longer.
const (
	firstRanks      = 8
	patiencePerRank = 2 * time.Second
)

// queueTime returns the extra delay before a node asks about an unserved slot, given the number of nodes that rank above it. Without
// this staggering, hundreds of nodes could query an overloaded coordinator, time out, and all step in.
func queueTime(higher int) time.Duration {
	return time.Duration(max(0, higher+1-firstRanks)) * patiencePerRank
}

// stepInAfter is how long a node keeps asking higher ranks that are connected but silent, before it steps in.
const stepInAfter = 2 * PatienceMin

// stepsIn reports whether this node should place a vacant slot itself because no higher-ranked node has confirmed that it will. If a
// higher-ranked node is still connected, this node waits for stepInAfter first. That node may just be slow, and placing the slot twice
// would add work to nodes that are already behind.
func stepsIn(w *world.World, vacancy *world.Vacancy, higher []api.NodeID) bool {
	connected := func(id api.NodeID) bool { return !w.Node(id).Unsynced }
	return vacancy.StepIn && (w.Now.Sub(vacancy.StepInSince) >= stepInAfter || !slices.ContainsFunc(higher, connected))
}

// higherRanksAreNew reports whether this node is active while all higher-ranked nodes have just started and are not scheduling yet. If
// so, this node immediately replaces the tasks of failed nodes, at the risk that a new node does the same and a task briefly runs
// twice. Slots that never ran wait for the new nodes, because many nodes may join while a job is being placed.
func higherRanksAreNew(w *world.World, higher []api.NodeID) bool {
	return len(higher) > 0 && !w.Node(w.Self).New && !slices.ContainsFunc(higher, func(id api.NodeID) bool { return !w.Node(id).New })
}

// mayMove reports whether this node is responsible for moving and updating a job's running tasks, given the higher-ranked nodes. This
// work is not urgent, so it is left to the coordinator without checking on it. Nodes that are reachable only by gossip are skipped,
// because their other connections may be permanently broken. If two nodes move the same slot, it briefly has two instances.
func mayMove(w *world.World, higher []api.NodeID) bool {
	return !slices.ContainsFunc(higher, func(id api.NodeID) bool { return !w.Node(id).GossipOnly })
}

// startsSpares reports whether this node is responsible for starting spare instances for a job's tasks on unresponsive nodes. The duty
// falls to the highest-ranked node that is itself responsive.
func startsSpares(w *world.World, higher []api.NodeID) bool {
	return !slices.ContainsFunc(higher, func(id api.NodeID) bool { return !w.Node(id).IsSilent() })
}

// becomesAwarder reports whether this node should become the awarder of an at-most-once job, the only node allowed to assign its tasks.
// The oldest member takes over if the job has tasks to assign and its awarder is no longer a member. It must first have synced with
// every member, because any of them may hold the record of an earlier award.
func becomesAwarder(w *world.World, j *record.Job) bool {
	// Skip jobs that need no awarder, or that still have one.
	if once := j.Lifecycle().AtMostOnce; !once && !j.Spec.Once() || once && w.AwarderRemains(j) {
		return false
	}

	self := w.Node(w.Self)
	for id, n := range w.Nodes {
		older := cmp.Or(cmp.Compare(n.Joined, self.Joined), cmp.Compare(id, w.Self)) < 0
		mayKnowMore := id != w.Self && (!n.Alive || n.Unsynced)

		// A member whose join time is unknown could be the oldest.
		if n.IsMember() && (n.Joined == 0 || mayKnowMore || older) {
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
