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

// A cluster is a model of the current task placement, before any node is lost.
type cluster struct {
	*world.World
	nodes    []*node                 // sorted by name
	eligible map[*record.Job][]*node // a cache of [cluster.eligibleFor]
}

// A node is one node with its tasks.
type node struct {
	*world.Node
	index int // in cluster.nodes
	tasks []*task
	free  api.Resources // the unreserved resources
	use   api.Bytes     // the memory in use
}

// A task is the live attempt of one slot.
type task struct {
	*record.Assignment
	job  *record.Job // the job version that applies to this slot
	need api.Resources
	size api.Bytes // the greater of its memory reservation and its usage
	prey preemptibleTasks
}

// A preemptibleTasks is the set of tasks that a job may preempt, indexed by node and by slot. See [capacity.PreemptionRules.Victims].
type preemptibleTasks struct {
	on    map[api.NodeID][]bidding.Victim
	slots map[record.SlotKey]bool
}

// preemptibleBy returns the tasks that the job may preempt.
func preemptibleBy(w *world.World, j *record.Job) preemptibleTasks {
	p := preemptibleTasks{on: capacity.Preemption(w).Victims(&j.Spec), slots: map[record.SlotKey]bool{}}
	for _, victims := range p.on {
		for _, k := range slotsOf(victims...) {
			p.slots[k] = true
		}
	}
	return p
}

// slotsOf returns the slots of all tasks in the given preemption victims.
func slotsOf(victims ...bidding.Victim) (slots []record.SlotKey) {
	for _, v := range victims {
		for _, t := range v.Tasks {
			slots = append(slots, record.SlotKey{Job: t.Job, Incarnation: t.Incarnation, Slot: t.Slot})
		}
	}
	return slots
}

// clusterOf builds a model of the cluster, with every live task placed on its node.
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

	// Jobs with the same priority and network owner can preempt the same tasks, so that set is computed only once for them.
	type rank struct {
		priority     int
		networkOwner string
	}
	preemptible := map[rank]preemptibleTasks{}
	for _, j := range w.CurrentJobs() {
		r := rank{j.Spec.Priority, j.Spec.NetworkOf()}
		if _, known := preemptible[r]; !known {
			preemptible[r] = preemptibleBy(w, j)
		}
		for i := range w.Wanted(j) {
			if a := w.Slots(j.Slot(i)); a != nil && a.State.Live() && byID[a.Owner()] != nil {
				version := j.ForSlot(i)
				size := capacity.Sizes(w).SizeOf(j, i)
				byID[a.Owner()].addTask(&task{Assignment: a, job: version, need: version.Spec.Resources, size: size, prey: preemptible[r]})
			}
		}
	}
	return c
}

// nodesWhere returns the nodes that satisfy the predicate.
func (c *cluster) nodesWhere(ok func(*node) bool) []*node { return filter(c.nodes, ok) }

// eligibleFor returns the nodes that may run a task of the job, assuming that the task is not tied to a node. The result is cached.
func (c *cluster) eligibleFor(j *record.Job) []*node {
	if _, known := c.eligible[j]; !known {
		c.eligible[j] = c.nodesWhere(func(n *node) bool { return c.IsEligible(n.Node, j) && n.canRun(j) })
	}
	return c.eligible[j]
}

// canRun reports whether the node is up, is able to run the job's tasks, and grants the privileges that they need.
func (n *node) canRun(j *record.Job) bool {
	return n.Up() && n.CanRun(j) && api.Lacks(j.Spec.Access().Needs(), n.Allow) == ""
}

// addTask adds the task to the node and accounts for its resources.
func (n *node) addTask(t *task) {
	n.tasks = append(n.tasks, t)
	n.free = n.free.Sub(t.need)
	n.use += t.size
}

// removeTask removes the task from the node and releases its resources. It allocates a new task list, because the old list may be shared.
func (n *node) removeTask(t *task) {
	n.tasks = filter(n.tasks, func(other *task) bool { return other != t })
	n.free = n.free.Add(t.need)
	n.use -= t.size
}

// freeWithout returns the capacity that the node would have free if the tasks that match the predicate were removed.
func (n *node) freeWithout(isRemoved func(*task) bool) api.Resources {
	free := n.free
	for _, t := range n.tasks {
		if isRemoved(t) {
			free = free.Add(t.need)
		}
	}
	return free
}

// admits reports whether the node can take the task without a host port conflict and without exceeding the job's per-node limit. It does
// not check capacity.
func (n *node) admits(t *task) bool {
	limit := t.job.Spec.MaxPerNode
	if limit == 0 && len(t.job.Spec.Ports) == 0 {
		return true
	}

	siblings := 0
	for _, other := range n.tasks {
		switch {
		case other.isBatch():
			// Batch tasks exit eventually, so they do not block the node.
		case t.sharesPort(other):
			return false
		case other.Key.Job == t.Key.Job:
			siblings++
		}
	}
	return limit == 0 || siblings < limit
}

func (t *task) isBatch() bool { return t.job.Lifecycle().Batch }

// sharesPort reports whether the two tasks have conflicting host ports.
func (t *task) sharesPort(other *task) bool {
	return slices.ContainsFunc(t.job.Spec.HostPorts(), func(p api.Port) bool {
		return slices.ContainsFunc(other.job.Spec.HostPorts(), p.Collides)
	})
}

// mayPreempt reports whether this task may preempt the other task.
func (t *task) mayPreempt(other *task) bool { return t.prey.slots[other.Key] }

// filter returns a new list of the values for which keep is true.
func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !keep(v) })
}
