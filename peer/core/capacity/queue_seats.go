package capacity

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// ReserveFor is how long a node reserves its capacity for a waiter while batch tasks end. One of them may run for days, so the node then
// takes other tasks for as long, before it tries again.
const ReserveFor = 10 * time.Minute

// UnusedLimit is how long a waiter may leave free capacity unused. Its coordinator may be old, stale or absent.
const UnusedLimit = 30 * time.Second

// A Seat is the capacity that is meant for a waiter. The auction may still choose another node.
type Seat struct {
	Node  api.NodeID    // "" if the waiter has no seat
	Fits  bool          // the capacity is free
	Ready bool          // it is free, or the task may preempt others for it. Otherwise it is reserved while batch tasks end
	Held  api.Resources // the part that is free already
}

// seating gives seats to waiters, one after the other.
type seating struct {
	rules   QueueRules
	free    map[api.NodeID]api.Resources // what the seats so far leave; negative where one counts on tasks to end
	most    api.Resources                // no node has more free
	seated  map[jobOnNode]int
	rights  map[*record.Job][]string // what the tasks of a job need of --allow
	coming  map[int]*comingRoom      // by the priority of the waiter
	hasHead bool                     // a waiter has had its turn to reserve a node
}

type jobOnNode struct {
	job  string
	node api.NodeID
}

// comingRoom is the capacity that a waiter can count on beyond what is free, by node.
type comingRoom struct {
	preemptible map[api.NodeID]api.Resources
	ending      map[api.NodeID]api.Resources // the preemptible tasks, batch tasks and those that are stopping
}

// seatAll sets the seats of the waiters, which are sorted. It reports whether it has stopped at maxWaiters seats.
func (r QueueRules) seatAll(waiters []*Waiter) (overflows bool) {
	if len(waiters) == 0 {
		return false
	}

	s := &seating{
		rules: r, free: make(map[api.NodeID]api.Resources, len(r.nodes)), seated: map[jobOnNode]int{},
		rights: map[*record.Job][]string{}, coming: map[int]*comingRoom{},
	}
	for id, n := range r.nodes {
		if n.Alive {
			s.free[id] = n.Capacity.Sub(r.index.Reserved[id].Resources)
		}
	}

	s.takeAwarded()
	s.updateMost()

	seats := 0
	for _, t := range waiters {
		if seats == maxWaiters {
			return true
		}
		if s.seat(t) {
			seats++
		}
	}
	return false
}

// takeAwarded takes the capacity of the tasks that run at most once and whose awards are being recorded. They wait no more, and the table
// does not count them for their nodes yet.
func (s *seating) takeAwarded() {
	r := s.rules
	for name, slots := range r.index.Slots {
		for k, a := range slots {
			if a.State != record.Awarded || r.now.Sub(r.changed(k)) >= UnusedLimit {
				continue
			}

			free, isAlive := s.free[a.Owner()]
			if j := r.index.Jobs[name]; isAlive && j != nil && j.Incarnation() == k.Incarnation {
				s.free[a.Owner()] = free.Sub(j.Spec.Resources)
			}
		}
	}
}

func (s *seating) updateMost() {
	s.most = api.Resources{}
	for _, free := range s.free {
		s.most = s.most.Max(free)
	}
}

// seat sets the seat of t, and reports whether there is one.
func (s *seating) seat(t *Waiter) bool {
	need := t.Job.Spec.Resources
	var node api.NodeID
	if need.Fits(s.most) {
		node = s.bestNode(t, nil)
		if node == "" {
			s.updateMost() // spares the later waiters a search that would fail too
		}
	}

	fits := node != ""

	if !fits && len(s.comingFor(t).preemptible) > 0 {
		node = s.bestNode(t, s.comingFor(t).preemptible)
	}

	ready := node != ""

	if !ready {
		node = s.reserve(t)
	}
	if node == "" || !fits && s.rules.pausesReserving(t.Key) {
		return false
	}

	free := s.free[node].Max(api.Resources{})
	held := api.Resources{CPUs: min(need.CPUs, free.CPUs), Memory: min(need.Memory, free.Memory)}
	t.Seat = Seat{Node: node, Fits: fits, Ready: ready, Held: held}

	s.free[node] = s.free[node].Sub(need)
	s.seated[jobOnNode{t.Key.Job, node}]++
	return true
}

// reserve returns the node that keeps its capacity for t while other tasks end, or "". Repairs may each have one. Of all other waiters
// only the first may, so that smaller tasks can use the remaining nodes.
func (s *seating) reserve(t *Waiter) api.NodeID {
	isRepair := t.Class <= ClassDown
	if !isRepair && (s.hasHead || s.rules.bug == planted.ReservesNoNode) || len(s.comingFor(t).ending) == 0 {
		return ""
	}

	node := s.bestNode(t, s.comingFor(t).ending)
	s.hasHead = s.hasHead || node != "" && !isRepair
	return node
}

// pausesReserving reports whether slot k has had capacity reserved for so long that other tasks get their turn.
func (r QueueRules) pausesReserving(k record.SlotKey) bool {
	v := r.facts.VacancyOf(k)
	return v != nil && !v.ReservedSince.IsZero() && r.now.Sub(v.ReservedSince).Abs()%(2*ReserveFor) >= ReserveFor
}

// bestNode returns a node on which t fits once it has the coming capacity too, or "". It is the one that has most of what t needs free. So
// a node that has begun to reserve its capacity stays the choice.
func (s *seating) bestNode(t *Waiter, coming map[api.NodeID]api.Resources) (best api.NodeID) {
	need := t.Job.Spec.Resources
	var bestCovered float64
	var bestTie uint64
	for id, free := range s.free {
		if !need.Fits(free.Add(coming[id])) {
			continue
		}

		covered, tie := bidding.Covered(need, free), world.Rendezvous(t.Key.Job, id)
		isBetter := best == "" || cmp.Or(cmp.Compare(covered, bestCovered), cmp.Compare(tie, bestTie)) > 0
		if isBetter && s.suits(s.rules.nodes[id], t) {
			best, bestCovered, bestTie = id, covered, tie
		}
	}
	return best
}

// suits reports whether the table shows nothing but capacity that would keep n from taking t.
func (s *seating) suits(n *world.Node, t *Waiter) bool {
	r, j := s.rules, t.Job
	if !r.facts.Suits(n, j, t.Key) || api.Lacks(s.rightsOf(j), n.Allow) != "" || r.facts.WhyPortTaken(n, j) != nil {
		return false
	}
	most := j.Spec.MaxPerNode
	if len(j.Spec.HostPorts()) > 0 {
		most = 1
	}
	return most == 0 || s.tasksOf(j, n.ID) < most
}

// rightsOf returns what a node must allow for the tasks of j. The result is cached, since computing it copies the whole job.
func (s *seating) rightsOf(j *record.Job) []string {
	rights, known := s.rights[j]
	if !known {
		rights = j.Spec.Access().Needs()
		s.rights[j] = rights
	}
	return rights
}

// tasksOf counts the tasks of j that a node has, or has seats for.
func (s *seating) tasksOf(j *record.Job, id api.NodeID) int {
	count := s.seated[jobOnNode{j.Spec.Name, id}]
	for _, a := range s.rules.index.Slots[j.Spec.Name] {
		if a.Owner() == id && a.State.Live() {
			count++
		}
	}
	return count
}

// comingFor returns the capacity that t can count on.
func (s *seating) comingFor(t *Waiter) *comingRoom {
	priority := t.Job.Spec.Priority
	if s.coming[priority] == nil {
		s.coming[priority] = s.rules.comingRoom(priority)
	}
	return s.coming[priority]
}

// comingRoom returns the capacity that a task of that priority can count on.
func (r QueueRules) comingRoom(priority int) *comingRoom {
	room := &comingRoom{preemptible: map[api.NodeID]api.Resources{}, ending: map[api.NodeID]api.Resources{}}
	spec := &api.Job{Priority: priority}
	preempts := r.preemption.outranksAny(spec)

	for name, slots := range r.index.Slots {
		j := r.index.Jobs[name]
		for k, a := range slots {
			isReserved := j != nil && k.Incarnation == j.Incarnation() && (a.State.Live() || a.State == api.Stopping)
			if !isReserved {
				continue
			}

			givesWay := r.preemption.givesWay(j, a, spec)
			if givesWay && preempts {
				room.preemptible[a.Owner()] = room.preemptible[a.Owner()].Add(j.SpecFor(a).Resources)
			}
			if givesWay || j.Lifecycle().Batch {
				room.ending[a.Owner()] = room.ending[a.Owner()].Add(j.SpecFor(a).Resources)
			}
		}
	}
	return room
}

// HasEndingTasks reports whether a node has tasks whose capacity a task of j can count on.
func (r QueueRules) HasEndingTasks(node api.NodeID, j *record.Job) bool {
	_, has := r.comingRoom(j.Spec.Priority).ending[node]
	return has
}

// LacksOnlyCapacity reports whether some node could take slot k of j if it had no other tasks.
func (r QueueRules) LacksOnlyCapacity(j *record.Job, k record.SlotKey) bool {
	return r.FitsBeside(j, k, nil)
}

// FitsBeside reports whether some node could take slot k of j if it had only the given reservations.
func (r QueueRules) FitsBeside(j *record.Job, k record.SlotKey, reserved map[api.NodeID]api.Resources) bool {
	for id, n := range r.nodes {
		fits := j.Spec.Resources.Fits(n.Capacity.Sub(reserved[id]))
		if fits && r.facts.Suits(n, j, k) && api.Lacks(j.Spec.Access().Needs(), n.Allow) == "" {
			return true
		}
	}
	return false
}
