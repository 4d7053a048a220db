package loss

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A cluster is where the tasks are before any loss.
type cluster struct {
	*world.World
	nodes    []*node                 // by name
	eligible map[*record.Job][]*node // a cache of [cluster.eligibleFor]
}

// A node is one node with its tasks.
type node struct {
	*world.Node
	index int // in cluster.nodes
	tasks []*task
	free  api.Resources // what no task reserves
	use   api.Bytes     // the memory in use
}

// A task is the live attempt of one slot.
type task struct {
	*record.Assignment
	job  *record.Job // as it is for this slot
	need api.Resources
	size api.Bytes // the memory that it counts as
	prey prey
}

// A prey is what may be stopped for the tasks of a job, see [capacity.PreemptionRules.Victims].
type prey struct {
	on    map[api.NodeID][]bidding.Victim
	slots map[record.SlotKey]bool
}

func preyOf(w *world.World, j *record.Job) prey {
	p := prey{on: capacity.Preemption(w).Victims(&j.Spec), slots: map[record.SlotKey]bool{}}
	for _, victims := range p.on {
		for _, k := range slotsOf(victims...) {
			p.slots[k] = true
		}
	}
	return p
}

func slotsOf(victims ...bidding.Victim) (slots []record.SlotKey) {
	for _, v := range victims {
		for _, t := range v.Tasks {
			slots = append(slots, record.SlotKey{Job: t.Job, Incarnation: t.Incarnation, Slot: t.Slot})
		}
	}
	return slots
}

func clusterOf(w *world.World) *cluster {
	c := &cluster{World: w, eligible: map[*record.Job][]*node{}}
	byID := map[api.NodeID]*node{}
	for id, n := range w.Nodes {
		byID[id] = &node{Node: n, free: n.Capacity, use: n.OtherMemory()}
	}
	c.nodes = slices.SortedFunc(maps.Values(byID), func(a, b *node) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	for i, n := range c.nodes {
		n.index = i
	}

	type rank struct { // jobs of one rank have the same prey
		priority     int
		networkOwner string
	}
	preys := map[rank]prey{}
	for _, j := range w.CurrentJobs() {
		r := rank{j.Spec.Priority, j.Spec.NetworkOf()}
		if _, known := preys[r]; !known {
			preys[r] = preyOf(w, j)
		}
		for i := range w.Wanted(j) {
			if a := w.Slots(j.Slot(i)); a != nil && a.State.Live() && byID[a.Owner()] != nil {
				version := j.ForSlot(i)
				size := capacity.Sizes(w).SizeOf(j, i)
				byID[a.Owner()].put(&task{Assignment: a, job: version, need: version.Spec.Resources, size: size, prey: preys[r]})
			}
		}
	}
	return c
}

// nodesWhere returns the nodes for which ok is true.
func (c *cluster) nodesWhere(ok func(*node) bool) []*node { return filter(c.nodes, ok) }

// eligibleFor returns the nodes that may get a task of j that is tied to none.
func (c *cluster) eligibleFor(j *record.Job) []*node {
	if _, known := c.eligible[j]; !known {
		c.eligible[j] = c.nodesWhere(func(n *node) bool { return c.IsEligible(n.Node, j) && n.runs(j) })
	}
	return c.eligible[j]
}

// runs reports whether n is up, has what tasks of j run on, and allows them what they ask for.
func (n *node) runs(j *record.Job) bool {
	return n.Up() && n.CanRun(j) && api.Lacks(j.Spec.Access().Needs(), n.Allow) == ""
}

// put adds t to n.
func (n *node) put(t *task) {
	n.tasks = append(n.tasks, t)
	n.free = n.free.Sub(t.need)
	n.use += t.size
}

// take undoes put. It leaves the old list of tasks as it is.
func (n *node) take(t *task) {
	n.tasks = filter(n.tasks, func(other *task) bool { return other != t })
	n.free = n.free.Add(t.need)
	n.use -= t.size
}

// roomWithout returns what n would have free without the tasks for which goes is true.
func (n *node) roomWithout(goes func(*task) bool) api.Resources {
	room := n.free
	for _, t := range n.tasks {
		if goes(t) {
			room = room.Add(t.need)
		}
	}
	return room
}

// admits reports whether the host ports of t, and its job's limit for each node, let n take it once n's batch tasks have ended.
func (n *node) admits(t *task) bool {
	limit := t.job.Spec.MaxPerNode
	if limit == 0 && len(t.job.Spec.Ports) == 0 {
		return true
	}
	siblings := 0
	for _, other := range n.tasks {
		switch {
		case other.isBatch():
		case t.sharesPort(other):
			return false
		case other.Key.Job == t.Key.Job:
			siblings++
		}
	}
	return limit == 0 || siblings < limit
}

func (t *task) isBatch() bool { return t.job.Lifecycle().Batch }

// sharesPort reports whether the two tasks want the same port of their node.
func (t *task) sharesPort(other *task) bool {
	return slices.ContainsFunc(t.job.Spec.HostPorts(), func(p api.Port) bool {
		return slices.ContainsFunc(other.job.Spec.HostPorts(), p.Collides)
	})
}

// mayStop reports whether other may be stopped to make room for t.
func (t *task) mayStop(other *task) bool { return t.prey.slots[other.Key] }

// filter returns a new list of the values for which keep is true.
func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !keep(v) })
}
