package loss

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// A placement is the working state of the simulation in [forecast.simulate].
type placement struct {
	nodes  []node           // a copy of each of cluster.nodes
	groups map[string]*node // the node chosen for each group of tasks that must stay together
}

// simulate reschedules the lost node's tasks in their likely order, skipping those whose outcome is already known. It
// records which tasks find no capacity, which are preempted, and which nodes would run out of memory.
func (f *forecast) simulate() {
	state := newPlacement(f.nodes)
	queue := filter(f.displaced, (*displacedTask).isUndecided)
	for len(queue) > 0 {
		slices.SortStableFunc(queue, likelyOrder)
		next := queue[0]
		queue = queue[1:]

		// Preempted tasks need a new node too, so they join the queue.
		preempted := f.place(state, next)
		f.victims = append(f.victims, preempted...)
		queue = append(queue, preempted...)
	}

	f.recordOverfilled(state)
}

// newPlacement returns a placement that works on copies of the nodes.
func newPlacement(nodes []*node) placement {
	p := placement{nodes: make([]node, len(nodes)), groups: map[string]*node{}}
	for i, n := range nodes {
		p.nodes[i] = *n
		p.nodes[i].tasks = slices.Clip(n.tasks) // keeps appends from modifying the original
	}
	return p
}

// likelyOrder sorts tasks with the highest priority first, and then the largest first.
func likelyOrder(a, b *displacedTask) int {
	return cmp.Or(
		cmp.Compare(b.job.Spec.Priority, a.job.Spec.Priority),
		cmp.Compare(b.need.CPUs, a.need.CPUs),
		cmp.Compare(b.size, a.size),
	)
}

// place puts a displaced task on a node, or records that it finds no capacity. It returns the tasks that were preempted.
func (f *forecast) place(state placement, displaced *displacedTask) []*displacedTask {
	target, victims := state.choose(displaced)
	if target == nil {
		displaced.lacks = api.LackRoom
		return nil
	}

	var preempted []*displacedTask
	for _, t := range victims {
		target.removeTask(t)
		why := reason.New(reason.LossPreempted, target.Name, displaced.Key)
		victim := &displacedTask{task: t, fate: api.FatePreempted, why: why}
		f.findCandidates(victim)
		preempted = append(preempted, victim)
	}

	target.addTask(displaced.task)
	if displaced.group != "" {
		state.groups[displaced.group] = target
	}
	return preempted
}

// recordOverfilled records the nodes whose memory use has grown in the simulation, and exceeds their capacity.
func (f *forecast) recordOverfilled(state placement) {
	for i, n := range state.nodes {
		hasGrown := n.memoryUse > f.nodes[i].memoryUse
		if hasGrown && n.memoryUse > n.Capacity.Memory {
			f.overfilled = append(f.overfilled, api.Overfill{
				Node:     n.ID,
				NodeName: n.Name,
				Use:      n.memoryUse,
				Capacity: n.Capacity.Memory,
			})
		}
	}
}

// choose picks a node for a displaced task, and returns any tasks that must be preempted there. The node is nil if the
// task fits nowhere.
func (p placement) choose(displaced *displacedTask) (*node, []*task) {
	// If another task of the same group is already placed, this task must follow it.
	candidates := displaced.candidates
	if groupNode := p.groups[displaced.group]; groupNode != nil {
		candidates = filter(candidates, func(n *node) bool { return n.index == groupNode.index })
	}

	if best := p.emptiestNode(displaced.task, candidates); best != nil {
		return best, nil
	}
	return p.preempt(displaced.task, candidates)
}

// emptiestNode returns the candidate with the most unused memory among those that can take the task, or nil.
func (p placement) emptiestNode(t *task, candidates []*node) *node {
	var best *node
	for _, candidate := range candidates {
		n := &p.nodes[candidate.index] // the simulation's copy
		if best != nil && n.unusedMemory() <= best.unusedMemory() {
			continue
		}
		if t.need.Fits(n.free) && n.admits(t) {
			best = n
		}
	}
	return best
}

// unusedMemory returns how much of the node's memory is not in use.
func (n *node) unusedMemory() api.Bytes { return n.Capacity.Memory - n.memoryUse }

// preempt picks the candidate node on which freeing capacity for the task costs least, and returns that node with the tasks to preempt. The
// node is nil if preemption helps on no candidate.
func (p placement) preempt(t *task, candidates []*node) (*node, []*task) {
	// Compare only the first few feasible nodes. Comparing all nodes of a large cluster would take seconds.
	const maxCompared = 8

	var best *node
	var bestVictims []*task
	var bestCost bidding.Preemption
	compared := 0
	for _, candidate := range candidates {
		n := &p.nodes[candidate.index] // the simulation's copy
		victims, ok := n.victimsFor(t)
		if !ok || !n.admits(t) {
			continue
		}

		cost := bidding.PreemptionOf(victims)
		if best == nil || cost.Compare(bestCost) < 0 {
			best = n
			bestVictims = n.tasksOf(victims...)
			bestCost = cost
		}

		compared++
		if compared == maxCompared {
			break
		}
	}
	return best, bestVictims
}

// victimsFor selects the tasks to preempt on the node so that the given task fits. It returns false if preemption cannot free enough
// capacity.
func (n *node) victimsFor(t *task) ([]bidding.Victim, bool) {
	shortfall := t.need.Sub(n.free)
	preemptible := t.preemptible.byNode[n.ID]
	if !shortfall.Fits(bidding.TotalReserved(preemptible...)) {
		return nil, false
	}

	// Exclude the victims that the simulation has already preempted.
	remaining := filter(preemptible, func(v bidding.Victim) bool { return len(n.tasksOf(v)) > 0 })
	chosen, _, ok := bidding.ChooseVictims(shortfall, remaining)
	return chosen, ok
}

// tasksOf returns the victims' tasks that are still on the node.
func (n *node) tasksOf(victims ...bidding.Victim) []*task {
	slots := slotsOf(victims...)
	return filter(n.tasks, func(t *task) bool { return slices.Contains(slots, t.Key) })
}
