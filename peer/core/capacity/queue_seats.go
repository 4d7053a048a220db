package capacity

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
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

	Unknown bool // no seat was sought, because all maxWaiters seats were taken
}

// seating tracks the remaining capacity while seats are assigned to waiting tasks in queue order.
type seating struct {
	rules             QueueRules
	nodes             []seatedNode // the live nodes, in no order
	byID              map[api.NodeID]*seatedNode
	maxFree           api.Resources // an upper bound on any node's free capacity
	seated            map[jobOnNode]int
	expected          map[int]*expectedCapacity // by the priority of the waiter
	nonUrgentReserved bool                      // a waiter that is not urgent has reserved a node

	// Buffers of bestNode.
	fitting []api.NodeID
	covered []float64
	weights []uint64
}

type seatedNode struct {
	id   api.NodeID
	free api.Resources // capacity not yet assigned; negative if a seat relies on tasks exiting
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

// assignSeats sets capacity aside for the waiting tasks, which must be in queue order. It serves at most maxWaiters tasks,
// and reports whether that limit left any out.
func (r QueueRules) assignSeats(waiters []*Waiter) (overflows bool) {
	if len(waiters) == 0 {
		return false
	}

	s := r.newSeating()
	seats := 0
	for _, waiter := range waiters {
		if seats == maxWaiters {
			waiter.Seat.Unknown = true
			overflows = true
			continue
		}

		seated := s.assignSeat(waiter)
		if seated {
			seats++
		}
	}
	return overflows
}

// newSeating prepares to divide the free capacity of the live nodes among the waiting tasks.
func (r QueueRules) newSeating() *seating {
	s := &seating{
		rules:    r,
		nodes:    make([]seatedNode, 0, len(r.nodes)),
		byID:     make(map[api.NodeID]*seatedNode, len(r.nodes)),
		seated:   map[jobOnNode]int{},
		expected: map[int]*expectedCapacity{},
	}
	for id, node := range r.nodes {
		if node.Alive {
			free := node.Capacity.Sub(r.index.Reserved[id].Resources).Sub(r.unseen[id])
			s.nodes = append(s.nodes, seatedNode{id, free})
			s.byID[id] = &s.nodes[len(s.nodes)-1]
		}
	}

	s.subtractAwarded()
	s.updateMaxFree()
	return s
}

// subtractAwarded reduces the free capacity by the at-most-once tasks that were just assigned to a node. These tasks have
// left the queue, but are not part of their node's reservations yet.
func (s *seating) subtractAwarded() {
	for name := range s.rules.index.AwardedJobs() {
		for key, task := range s.rules.index.Slots.Get(name) {
			if task.State != record.Awarded {
				continue
			}
			awardAge := s.rules.now.Sub(s.rules.changedAt(key))
			if awardAge >= UnusedLimit {
				continue
			}
			job := s.rules.index.Job(name)
			if job == nil || job.Incarnation() != key.Incarnation {
				continue
			}

			s.take(task.Owner(), job.Spec.Resources)
		}
	}
}

// take deducts resources from a node, and returns what was free before. A node that is down has nothing.
func (s *seating) take(id api.NodeID, resources api.Resources) api.Resources {
	node := s.byID[id]
	if node == nil {
		return api.Resources{}
	}

	before := node.free
	node.free = before.Sub(resources)
	return before
}

// updateMaxFree recomputes the largest amounts of CPU and memory that are free on any node.
func (s *seating) updateMaxFree() {
	s.maxFree = api.Resources{}
	for _, node := range s.nodes {
		s.maxFree = s.maxFree.Max(node.free)
	}
}

// assignSeat picks a node for a waiting task, and sets its capacity aside so that later tasks in the queue cannot take it.
// It reports whether the task got a node.
func (s *seating) assignSeat(waiter *Waiter) bool {
	seat := s.chooseSeat(waiter)
	if seat.Node == "" {
		return false
	}
	if !seat.Fits && s.rules.pausesReserving(waiter.Key) {
		// A task that has held a node for too long lets other tasks through for a while.
		return false
	}

	// Hold the part of the needed resources that is free already.
	need := waiter.Job.Spec.Resources
	free := s.take(seat.Node, need).Max(api.Resources{}) // never negative
	seat.Held = api.Resources{CPUs: min(need.CPUs, free.CPUs), Memory: min(need.Memory, free.Memory)}
	waiter.Seat = seat

	s.seated[jobOnNode{job: waiter.Key.Job, node: seat.Node}]++
	return true
}

// chooseSeat picks a node for a waiting task. The seat's node is "" if there is none.
func (s *seating) chooseSeat(waiter *Waiter) Seat {
	// Try free capacity first.
	if waiter.Job.Spec.Resources.Fits(s.maxFree) {
		if node := s.bestNode(waiter, nil); node != "" {
			return Seat{Node: node, Fits: true, Ready: true}
		}
		s.updateMaxFree() // spares the later waiters a search that would fail too
	}

	// Then try capacity that the task may preempt.
	preemptible := s.expectedCapacityFor(waiter).preemptible
	if len(preemptible) > 0 {
		if node := s.bestNode(waiter, preemptible); node != "" {
			return Seat{Node: node, Ready: true}
		}
	}

	// Otherwise wait for other tasks to move away, or to exit.
	if place := s.rules.memory[waiter.Key].Place(); place != nil && place.Room.Held {
		return Seat{Node: place.Room.Node}
	}
	return Seat{Node: s.reserveNode(waiter)}
}

// reserveNode picks a node for a task that does not fit yet, but will once other tasks exit. It returns "" if there is
// none, or if the task may not reserve one.
func (s *seating) reserveNode(waiter *Waiter) api.NodeID {
	if !s.mayReserve(waiter) {
		return ""
	}
	ending := s.expectedCapacityFor(waiter).ending
	if len(ending) == 0 {
		return ""
	}

	node := s.bestNode(waiter, ending)
	if node != "" && !waiter.alwaysReserves() {
		s.nonUrgentReserved = true
	}
	return node
}

// alwaysReserves reports whether the waiter is urgent, or replaces the task of a service.
func (t *Waiter) alwaysReserves() bool {
	return t.isUrgent() || t.Replaces != 0 && t.Class == ClassService
}

// mayReserve reports whether the waiter may reserve a node. Apart from those that always may, only one waiter does, so
// that smaller tasks can use the remaining nodes.
func (s *seating) mayReserve(waiter *Waiter) bool {
	if waiter.alwaysReserves() {
		return true
	}
	return !s.nonUrgentReserved
}

// pausesReserving reports whether the slot's reservation is suspended to let other tasks through. A waiting slot alternates between
// reserving and pausing, for [ReserveFor] each.
func (r QueueRules) pausesReserving(key record.SlotKey) bool {
	vacancy := r.memory[key].Place()
	if vacancy == nil || vacancy.ReservedSince.IsZero() {
		return false
	}

	const cycle = 2 * ReserveFor
	elapsed := r.now.Sub(vacancy.ReservedSince).Abs()
	return elapsed%cycle >= ReserveFor
}

// bestNode returns the best node for a waiting task, or "" if it fits nowhere. expected is the capacity that each node
// will gain when other tasks stop, and may be nil.
func (s *seating) bestNode(waiter *Waiter, expected map[api.NodeID]api.Resources) api.NodeID {
	need := waiter.Job.Spec.Resources

	// Collect the nodes with enough capacity first, because hashing them together is faster.
	fitting, covered := s.fitting[:0], s.covered[:0]
	for _, node := range s.nodes {
		if need.Fits(node.free) {
			fitting = append(fitting, node.id)
			covered = append(covered, 1)
		} else if expected != nil && need.Fits(node.free.Add(expected[node.id])) {
			fitting = append(fitting, node.id)
			covered = append(covered, bidding.CoveredFraction(need, node.free))
		}
	}
	s.fitting, s.covered = fitting, covered
	s.weights = world.AppendRendezvous(s.weights[:0], waiter.Key.Job, fitting)

	var best api.NodeID
	var bestScore seatScore
	for i, id := range fitting {
		score := seatScore{covered: covered[i], tiebreak: s.weights[i]}
		isBetter := best == "" || score.beats(bestScore)
		if isBetter && s.canRun(s.rules.nodes[id], waiter) {
			best = id
			bestScore = score
		}
	}
	return best
}

// A seatScore ranks a node for a waiting task. The node where most of the needed resources are already free wins, so a
// node that has begun to hold capacity remains the choice.
type seatScore struct {
	covered  float64 // the fraction of the needed resources that is free
	tiebreak uint64
}

// beats reports whether this score is higher than the other.
func (s seatScore) beats(other seatScore) bool {
	if s.covered != other.covered {
		return s.covered > other.covered
	}
	return s.tiebreak > other.tiebreak
}

// canRun reports whether the node meets all requirements of a waiting task, apart from free capacity.
func (s *seating) canRun(node *world.Node, waiter *Waiter) bool {
	if !s.rules.Suits(node, waiter) {
		return false
	}

	// The table does not show the tasks that only have a seat yet.
	facts := s.rules.facts
	tasksOf := func(job *record.Job) int {
		return facts.LiveTasksOn(node.ID, job) + s.seated[jobOnNode{job.Spec.Name, node.ID}]
	}
	task := facts.NewTaskOn(node.ID, waiter.Job, waiter.Key)
	return facts.ConflictOn(node.ID, task, tasksOf) == world.NoConflict
}

// expectedCapacityFor returns the capacity that the waiter can expect to become available. The result is cached by priority.
func (s *seating) expectedCapacityFor(waiter *Waiter) *expectedCapacity {
	priority := waiter.Job.Spec.Priority
	if waiter.Replaces == world.CauseUpdate || waiter.Replaces == world.CauseSpread {
		priority = -api.MaxPriority // these preempt nothing
	}
	if s.expected[priority] == nil {
		s.expected[priority] = s.rules.sumExpectedCapacity(priority)
	}
	return s.expected[priority]
}

// sumExpectedCapacity adds up, by node, the capacity that a task with the given priority can gain by preempting other tasks or by waiting
// for them to exit.
func (r QueueRules) sumExpectedCapacity(priority int) *expectedCapacity {
	preemptor := &api.Job{Priority: priority}
	mayPreempt := r.preemption.outranksAny(preemptor)

	preemptible := map[api.NodeID]api.Resources{}
	ending := map[api.NodeID]api.Resources{}
	for name := range r.index.UnfinishedJobs() {
		job := r.index.Job(name)
		for _, task := range r.index.Slots.Get(name) {
			if !holdsCapacity(job, task) {
				continue
			}

			node := task.Owner()
			isPreemptible := r.preemption.isPreemptible(job, task, preemptor)
			if isPreemptible && mayPreempt {
				preemptible[node] = preemptible[node].Add(job.SpecOfTask(task).Resources)
			}
			if isPreemptible || job.Lifecycle().Batch {
				ending[node] = ending[node].Add(job.SpecOfTask(task).Resources)
			}
		}
	}
	return &expectedCapacity{preemptible: preemptible, ending: ending}
}

// holdsCapacity reports whether the task belongs to the job's current incarnation, and is live or stopping. The job may
// be nil.
func holdsCapacity(job *record.Job, task *record.Assignment) bool {
	if job == nil || task.Key.Incarnation != job.Incarnation() {
		return false
	}
	return task.State.Live() || task.State == api.Stopping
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

// FitsWithReserved reports whether the task would fit on some node, using the given reservations in place of the nodes'
// real ones.
func (r QueueRules) FitsWithReserved(job *record.Job, key record.SlotKey, reserved map[api.NodeID]api.Resources) bool {
	for id, node := range r.nodes {
		free := node.Capacity.Sub(reserved[id])
		if job.Spec.Resources.Fits(free) && r.facts.IsSuitable(node, job, key) {
			return true
		}
	}
	return false
}
