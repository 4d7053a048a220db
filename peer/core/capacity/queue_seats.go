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

// ReserveFor is how long a node holds capacity for a waiting task while batch tasks finish. A batch task may run for days, so the node then
// accepts other tasks for the same period before it reserves again.
const ReserveFor = 10 * time.Minute

// UnusedLimit is how long a waiting task may leave its free capacity unused before the queue skips it. That can happen if the job's
// coordinator is outdated, stale or unreachable.
const UnusedLimit = 30 * time.Second

// A Seat is capacity on one node that is set aside for a waiting task. The auction may still choose another node.
type Seat struct {
	Node  api.NodeID    // "" if the waiter has no seat
	Fits  bool          // the capacity is free
	Ready bool          // it is free, or the task may preempt others for it. Otherwise it is reserved while batch tasks end
	Held  api.Resources // the part that is free already
}

// seating tracks the remaining capacity while seats are assigned to waiting tasks in queue order.
type seating struct {
	rules   QueueRules
	free    map[api.NodeID]api.Resources // capacity not yet assigned; negative if a seat relies on tasks exiting
	most    api.Resources                // an upper bound on any node's free capacity
	seated  map[jobOnNode]int
	rights  map[*record.Job][]string  // what the tasks of a job need of --allow
	coming  map[int]*expectedCapacity // by the priority of the waiter
	hasHead bool                      // a waiter has had its turn to reserve a node
}

type jobOnNode struct {
	job  string
	node api.NodeID
}

// expectedCapacity is the capacity on each node that is in use now, but that a waiting task can expect to become available.
type expectedCapacity struct {
	preemptible map[api.NodeID]api.Resources
	ending      map[api.NodeID]api.Resources // the preemptible tasks, batch tasks and those that are stopping
}

// seatAll sets capacity aside for the waiters, which must be in queue order. It reports whether it stopped early at maxWaiters seats.
func (r QueueRules) seatAll(waiters []*Waiter) (overflows bool) {
	if len(waiters) == 0 {
		return false
	}

	s := &seating{
		rules: r, free: make(map[api.NodeID]api.Resources, len(r.nodes)), seated: map[jobOnNode]int{},
		rights: map[*record.Job][]string{}, coming: map[int]*expectedCapacity{},
	}
	for id, n := range r.nodes {
		if n.Alive {
			s.free[id] = n.Capacity.Sub(r.index.Reserved[id].Resources)
		}
	}

	s.takeAwarded()
	s.updateMaxFree()

	seats := 0
	for _, waiter := range waiters {
		if seats == maxWaiters {
			return true
		}
		if s.seat(waiter) {
			seats++
		}
	}
	return false
}

// takeAwarded subtracts the resources of at-most-once tasks whose awards are still being recorded. These tasks have left the queue, but the
// table does not count them against their nodes yet.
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

// updateMaxFree recomputes the largest amounts of CPU and memory that are free on any node.
func (s *seating) updateMaxFree() {
	s.most = api.Resources{}
	for _, free := range s.free {
		s.most = s.most.Max(free)
	}
}

// seat sets capacity aside for a waiting task, and reports whether it found any. It tries free capacity first, then capacity that the task
// may preempt, and finally capacity that other tasks will free when they exit.
func (s *seating) seat(waiter *Waiter) bool {
	need := waiter.Job.Spec.Resources
	var node api.NodeID
	if need.Fits(s.most) {
		node = s.bestNode(waiter, nil)
		if node == "" {
			s.updateMaxFree() // spares the later waiters a search that would fail too
		}
	}

	fits := node != ""

	if !fits && len(s.expectedCapacityFor(waiter).preemptible) > 0 {
		node = s.bestNode(waiter, s.expectedCapacityFor(waiter).preemptible)
	}

	ready := node != ""

	if !ready {
		node = s.reserve(waiter)
	}

	// A task that has held a node for too long lets other tasks through for a while.
	if node == "" || !fits && s.rules.pausesReserving(waiter.Key) {
		return false
	}

	free := s.free[node].Max(api.Resources{})
	held := api.Resources{CPUs: min(need.CPUs, free.CPUs), Memory: min(need.Memory, free.Memory)}
	waiter.Seat = Seat{Node: node, Fits: fits, Ready: ready, Held: held}

	s.free[node] = s.free[node].Sub(need)
	s.seated[jobOnNode{waiter.Key.Job, node}]++
	return true
}

// reserve picks a node that will hold its capacity for the waiter while other tasks exit, or returns "". Every urgent waiter (a global
// task, or the first task of a service that is down) may reserve a node. Only one other waiter may, so that smaller tasks can use the
// remaining nodes.
func (s *seating) reserve(waiter *Waiter) api.NodeID {
	isUrgent := waiter.Class <= ClassDown
	// Only the simulator sets planted bugs.
	if !isUrgent && (s.hasHead || s.rules.bug == planted.ReservesNoNode) || len(s.expectedCapacityFor(waiter).ending) == 0 {
		return ""
	}

	node := s.bestNode(waiter, s.expectedCapacityFor(waiter).ending)
	s.hasHead = s.hasHead || node != "" && !isUrgent
	return node
}

// pausesReserving reports whether the slot's reservation is suspended to let other tasks through. A waiting slot alternates between
// reserving and pausing, for [ReserveFor] each.
func (r QueueRules) pausesReserving(k record.SlotKey) bool {
	v := r.facts.VacancyOf(k)
	return v != nil && !v.ReservedSince.IsZero() && r.now.Sub(v.ReservedSince).Abs()%(2*ReserveFor) >= ReserveFor
}

// bestNode returns a node on which the waiter fits once the expected capacity is added to the free capacity, or "". It prefers the node
// where most of the needed resources are already free, so a node that has begun to hold capacity remains the choice.
func (s *seating) bestNode(waiter *Waiter, expected map[api.NodeID]api.Resources) (best api.NodeID) {
	need := waiter.Job.Spec.Resources
	var bestCovered float64
	var bestTie uint64
	for id, free := range s.free {
		if !need.Fits(free.Add(expected[id])) {
			continue
		}

		covered, tie := bidding.CoveredFraction(need, free), world.Rendezvous(waiter.Key.Job, id)
		isBetter := best == "" || cmp.Or(cmp.Compare(covered, bestCovered), cmp.Compare(tie, bestTie)) > 0
		if isBetter && s.suits(s.rules.nodes[id], waiter) {
			best, bestCovered, bestTie = id, covered, tie
		}
	}
	return best
}

// suits reports whether the node could run the waiting task according to the table, ignoring free capacity.
func (s *seating) suits(n *world.Node, waiter *Waiter) bool {
	r, j := s.rules, waiter.Job
	if !r.facts.Suits(n, j, waiter.Key) || api.Lacks(s.rightsOf(j), n.Allow) != "" || r.facts.WhyPortTaken(n, j) != nil {
		return false
	}

	// Only one task per node can bind a host port. A limit of 0 means no limit.
	limit := j.Spec.MaxPerNode
	if len(j.Spec.HostPorts()) > 0 {
		limit = 1
	}
	return limit == 0 || s.tasksOf(j, n.ID) < limit
}

// rightsOf returns the permissions that a node must allow for the job's tasks. The result is cached, because computing it copies the whole
// job.
func (s *seating) rightsOf(j *record.Job) []string {
	rights, known := s.rights[j]
	if !known {
		rights = j.Spec.Access().Needs()
		s.rights[j] = rights
	}
	return rights
}

// tasksOf counts the job's live tasks on a node, plus its waiting tasks that have a seat there.
func (s *seating) tasksOf(j *record.Job, id api.NodeID) int {
	count := s.seated[jobOnNode{j.Spec.Name, id}]
	for _, a := range s.rules.index.Slots[j.Spec.Name] {
		if a.Owner() == id && a.State.Live() {
			count++
		}
	}
	return count
}

// expectedCapacityFor returns the capacity that the waiter can expect to become available. The result is cached by priority.
func (s *seating) expectedCapacityFor(waiter *Waiter) *expectedCapacity {
	priority := waiter.Job.Spec.Priority
	if s.coming[priority] == nil {
		s.coming[priority] = s.rules.sumExpectedCapacity(priority)
	}
	return s.coming[priority]
}

// sumExpectedCapacity adds up, by node, the capacity that a task with the given priority can gain by preempting other tasks or by waiting
// for them to exit.
func (r QueueRules) sumExpectedCapacity(priority int) *expectedCapacity {
	expected := &expectedCapacity{preemptible: map[api.NodeID]api.Resources{}, ending: map[api.NodeID]api.Resources{}}
	spec := &api.Job{Priority: priority}
	preempts := r.preemption.outranksAny(spec)

	for name, slots := range r.index.Slots {
		j := r.index.Jobs[name]
		for k, a := range slots {
			isReserved := j != nil && k.Incarnation == j.Incarnation() && (a.State.Live() || a.State == api.Stopping)
			if !isReserved {
				continue
			}

			givesWay := r.preemption.isPreemptible(j, a, spec)
			if givesWay && preempts {
				expected.preemptible[a.Owner()] = expected.preemptible[a.Owner()].Add(j.SpecFor(a).Resources)
			}
			if givesWay || j.Lifecycle().Batch {
				expected.ending[a.Owner()] = expected.ending[a.Owner()].Add(j.SpecFor(a).Resources)
			}
		}
	}
	return expected
}

// HasEndingTasks reports whether the node has tasks that will exit by themselves, or that the job may preempt.
func (r QueueRules) HasEndingTasks(node api.NodeID, j *record.Job) bool {
	_, has := r.sumExpectedCapacity(j.Spec.Priority).ending[node]
	return has
}

// LacksOnlyCapacity reports whether some node could run the slot if that node had no other tasks.
func (r QueueRules) LacksOnlyCapacity(j *record.Job, k record.SlotKey) bool {
	return r.FitsWithReserved(j, k, nil)
}

// FitsWithReserved reports whether some node could run the slot if only the given resources were reserved on each node.
func (r QueueRules) FitsWithReserved(j *record.Job, k record.SlotKey, reserved map[api.NodeID]api.Resources) bool {
	for id, n := range r.nodes {
		fits := j.Spec.Resources.Fits(n.Capacity.Sub(reserved[id]))
		if fits && r.facts.Suits(n, j, k) && api.Lacks(j.Spec.Access().Needs(), n.Allow) == "" {
			return true
		}
	}
	return false
}
