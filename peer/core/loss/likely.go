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

// simulate simulates the likely rescheduling of the lost node's tasks whose outcome is still undecided. It places them one at a time,
// highest priority first and then largest first. It records which tasks find no capacity, which tasks are preempted, and which nodes would
// use more memory than they have.
func (f *forecast) simulate() {
	// Work on copies of the nodes. Clipping the task lists keeps appends from modifying the originals.
	p := placement{nodes: make([]node, len(f.nodes)), groups: map[string]*node{}}
	for i, n := range f.nodes {
		p.nodes[i] = *n
		p.nodes[i].tasks = slices.Clip(n.tasks)
	}

	queue := filter(f.seekers, (*displacedTask).isUndecided)
	for ; len(queue) > 0; queue = queue[1:] {
		slices.SortStableFunc(queue, func(a, b *displacedTask) int {
			return cmp.Or(cmp.Compare(b.job.Spec.Priority, a.job.Spec.Priority), cmp.Compare(b.need.CPUs, a.need.CPUs), cmp.Compare(b.size, a.size))
		})

		s := queue[0]
		n, victims := p.choose(s)
		if n == nil {
			s.lacks = api.LackRoom
			continue
		}

		// Preempted tasks need a new node too, so they join the queue.
		for _, t := range victims {
			n.removeTask(t)
			victim := &displacedTask{task: t, fate: api.FatePreempted, why: reason.New(reason.LossPreempted, n.Name, s.Key)}
			f.findCandidates(victim)
			f.victims = append(f.victims, victim)
			queue = append(queue, victim)
		}

		n.addTask(s.task)
		if s.group != "" {
			p.groups[s.group] = n
		}
	}

	// Report a node that exceeds its memory only if the simulation increased its usage.
	for i, n := range p.nodes {
		if n.use > n.Capacity.Memory && n.use > f.nodes[i].use {
			f.overfilled = append(f.overfilled, api.Overfill{Node: n.ID, NodeName: n.Name, Use: n.use, Capacity: n.Capacity.Memory})
		}
	}
}

// choose picks a node for a displaced task, and returns any tasks that must be preempted there. Among the candidates with enough capacity,
// it picks the node with the most unused memory. If there is none, it tries preemption. The node is nil if the task fits nowhere.
func (p placement) choose(s *displacedTask) (best *node, victims []*task) {
	// If another task of the same group is already placed, this task must follow it.
	candidates := s.takers
	if chosen := p.groups[s.group]; chosen != nil {
		candidates = filter(candidates, func(n *node) bool { return n.index == chosen.index })
	}

	unused := func(n *node) api.Bytes { return n.Capacity.Memory - n.use }
	for _, candidate := range candidates {
		n := &p.nodes[candidate.index]
		better := best == nil || unused(n) > unused(best)
		if better && s.need.Fits(n.free) && n.admits(s.task) {
			best = n
		}
	}

	if best == nil {
		return p.preempt(s.task, candidates)
	}
	return best, nil
}

// preempt picks the candidate node on which freeing capacity for the task costs least, and returns that node with the tasks to preempt. The
// node is nil if preemption helps on no candidate.
func (p placement) preempt(t *task, candidates []*node) (best *node, victims []*task) {
	// Compare only the first few feasible nodes. Comparing all nodes of a large cluster would take seconds.
	const maxOffers = 8

	var cheapest bidding.Preemption
	offers := 0
	for _, candidate := range candidates {
		n := &p.nodes[candidate.index]
		chosen, ok := n.victimsFor(t)
		if !ok || !n.admits(t) {
			continue
		}

		if offer := bidding.PreemptionOf(chosen); best == nil || offer.Compare(cheapest) < 0 {
			best, victims = n, n.tasksOf(chosen...)
			cheapest = offer
		}

		offers++
		if offers == maxOffers {
			break
		}
	}
	return best, victims
}

// victimsFor selects the tasks to preempt on the node so that the given task fits. It returns false if preemption cannot free enough
// capacity.
func (n *node) victimsFor(t *task) (chosen []bidding.Victim, ok bool) {
	shortfall, candidates := t.need.Sub(n.free), t.prey.on[n.ID]
	if !shortfall.Fits(bidding.TotalReserved(candidates...)) {
		return nil, false
	}

	// Exclude the victims that the simulation has already preempted.
	chosen, _, ok = bidding.ChooseVictims(shortfall, filter(candidates, func(v bidding.Victim) bool { return len(n.tasksOf(v)) > 0 }))
	return chosen, ok
}

// tasksOf returns the victims' tasks that are still on the node.
func (n *node) tasksOf(victims ...bidding.Victim) []*task {
	slots := slotsOf(victims...)
	return filter(n.tasks, func(t *task) bool { return slices.Contains(slots, t.Key) })
}
