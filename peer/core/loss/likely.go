package loss

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// A placement is where the tasks are while the likely order is played.
type placement struct {
	nodes  []node           // a copy of each of cluster.nodes
	groups map[string]*node // the node of each group of which a task is placed
}

// play places the open seekers one by one, by priority and then the largest first, and after them the tasks that they stop. It notes who
// lacks room, who is stopped, and which nodes are overfilled.
func (f *forecast) play() {
	p := placement{nodes: make([]node, len(f.nodes)), groups: map[string]*node{}}
	for i, n := range f.nodes {
		p.nodes[i] = *n
		p.nodes[i].tasks = slices.Clip(n.tasks)
	}

	queue := filter(f.seekers, (*seeker).isOpen)
	for ; len(queue) > 0; queue = queue[1:] {
		slices.SortStableFunc(queue, func(a, b *seeker) int {
			return cmp.Or(cmp.Compare(b.job.Spec.Priority, a.job.Spec.Priority), cmp.Compare(b.need.CPUs, a.need.CPUs), cmp.Compare(b.size, a.size))
		})

		s := queue[0]
		n, victims := p.choose(s)
		if n == nil {
			s.lacks = api.LackRoom
			continue
		}

		for _, t := range victims {
			n.take(t)
			victim := &seeker{task: t, fate: api.FatePreempted, why: reason.New(reason.LossPreempted, n.Name, s.Key)}
			f.findTakers(victim)
			f.victims = append(f.victims, victim)
			queue = append(queue, victim)
		}

		n.put(s.task)
		if s.group != "" {
			p.groups[s.group] = n
		}
	}

	for i, n := range p.nodes {
		if n.use > n.Capacity.Memory && n.use > f.nodes[i].use {
			f.overfilled = append(f.overfilled, api.Overfill{Node: n.ID, NodeName: n.Name, Use: n.use, Capacity: n.Capacity.Memory})
		}
	}
}

// choose returns the node that takes s, or nil, and the tasks that it stops for that. Of the nodes with room it takes the one with the most
// memory that is not in use.
func (p placement) choose(s *seeker) (best *node, victims []*task) {
	takers := s.takers
	if chosen := p.groups[s.group]; chosen != nil {
		takers = filter(takers, func(n *node) bool { return n.index == chosen.index })
	}
	unused := func(n *node) api.Bytes { return n.Capacity.Memory - n.use }
	for _, taker := range takers {
		n := &p.nodes[taker.index]
		better := best == nil || unused(n) > unused(best)
		if better && s.need.Fits(n.free) && n.admits(s.task) {
			best = n
		}
	}
	if best == nil {
		return p.preempt(s.task, takers)
	}
	return best, nil
}

// preempt returns the one of the takers that loses least by making room for t, or nil, and the tasks that it stops.
func (p placement) preempt(t *task, takers []*node) (best *node, victims []*task) {
	const enough = 8 // offers; comparing those of a large cluster would take seconds
	var least bidding.Preemption
	offers := 0
	for _, taker := range takers {
		n := &p.nodes[taker.index]
		chosen, ok := n.victimsFor(t)
		if !ok || !n.admits(t) {
			continue
		}
		if offer := bidding.PreemptionOf(chosen); best == nil || offer.Compare(least) < 0 {
			best, victims = n, n.tasksOf(chosen...)
			least = offer
		}
		offers++
		if offers == enough {
			break
		}
	}
	return best, victims
}

// victimsFor returns what n stops to make room for t, and whether that suffices.
func (n *node) victimsFor(t *task) (chosen []bidding.Victim, ok bool) {
	lack, all := t.need.Sub(n.free), t.prey.on[n.ID]
	if !lack.Fits(bidding.RoomOf(all...)) {
		return nil, false
	}
	chosen, _, ok = bidding.ChooseVictims(lack, filter(all, func(v bidding.Victim) bool { return len(n.tasksOf(v)) > 0 }))
	return chosen, ok
}

// tasksOf returns the tasks of the victims that n still has.
func (n *node) tasksOf(victims ...bidding.Victim) []*task {
	slots := slotsOf(victims...)
	return filter(n.tasks, func(t *task) bool { return slices.Contains(slots, t.Key) })
}
