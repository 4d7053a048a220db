package capacity

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Each job has its own coordinator, so no node owns a queue of all waiting tasks. Instead, every node reads the waiting tasks from the
// table, sorts them in the same order, and gives each the same seat. A seat is capacity on one node that is set aside for the task.
// Coordinators auction the tasks that have a seat, and bidders do not give that capacity to tasks further back. Nodes whose tables differ
// may briefly disagree, which only causes a delay.

// QueueRules sort the waiting tasks of all jobs into one queue, and set capacity aside for them in that order.
type QueueRules struct {
	facts        queueFacts
	index        *index.Index
	now          time.Time
	nodes        map[api.NodeID]*world.Node
	assignmentOf func(record.SlotKey) *record.Assignment
	changedAt    func(record.SlotKey) time.Time
	memory       map[record.SlotKey]*world.SlotMemory
	preemption   PreemptionRules
	unseen       map[api.NodeID]api.Resources // see WithUnseen
}

// queueFacts is the part of [world.World] that [QueueRules] use.
type queueFacts interface {
	AppendAwaitingNode(slots []int, j *record.Job, limit int) []int
	AwaitsNode(j *record.Job, k record.SlotKey) bool
	IsDown(j *record.Job) bool
	ConflictOn(node api.NodeID, task world.NewTask, tasksOf func(*record.Job) int) world.Conflict
	NewTaskOn(node api.NodeID, j *record.Job, k record.SlotKey) world.NewTask
	LiveTasksOn(node api.NodeID, j *record.Job) int
	IsEligible(n *world.Node, j *record.Job) bool
	TurnOf(k record.SlotKey) *world.Turn
	Node(id api.NodeID) *world.Node
	IsSuitable(n *world.Node, j *record.Job, k record.SlotKey) bool
	WhyNoSecret(j *record.Job) *reason.Reason
}

// Queueing returns the QueueRules for the given view of the cluster.
func Queueing(w *world.World) QueueRules {
	return QueueRules{
		facts:        w,
		index:        w.Index,
		now:          w.Now,
		nodes:        w.Nodes,
		assignmentOf: w.AssignmentOf,
		changedAt:    w.SlotChangedAt,
		memory:       w.Memory,
		preemption:   Preemption(w),
	}
}

// WithUnseen returns rules that also count the given reservations, by node, which the table does
// not show yet.
func (r QueueRules) WithUnseen(reserved map[api.NodeID]api.Resources) QueueRules {
	r.unseen = reserved
	return r
}

// maxWaiters limits both the queued tasks per job and the total number of seats, which bounds the work for one tick or bid.
const maxWaiters = 256

// A Class orders the waiting tasks of one priority. The lowest comes first.
type Class int

// The classes.
const (
	ClassGlobal      Class = iota // the task has no other node
	ClassDown                     // it would be the only running task of its service
	ClassService                  // any other task of a service
	ClassInteractive              // a clock or a person waits for it: a scheduled run, a pre_start step or an attended command
	ClassBatch                    // other batch work, which projects share
)

// ClassOf returns the queue class of a job's tasks. It does not check whether a service is down, so it never returns ClassDown.
func ClassOf(spec *api.Job) Class {
	lifecycle := record.LifecycleOf(spec)
	if lifecycle.Global {
		return ClassGlobal
	}
	if !lifecycle.Batch {
		return ClassService
	}

	isPreStartStep := spec.Labels[api.LabelPreStartOf] != ""
	if lifecycle.Scheduled || spec.Attended || isPreStartStep {
		return ClassInteractive
	}
	return ClassBatch
}

// A Waiter is an unserved slot, or a planned replacement, that would start if a node took it.
type Waiter struct {
	Job   *record.Job // in the version for the slot
	Key   record.SlotKey
	Class Class
	Seat  Seat

	Replaces world.Cause // why the slot's running instance has to be replaced; zero if there is none
	target   api.NodeID  // the only node that suits the replacement, or ""

	// For ClassBatch: the project's share of the cluster before this task starts, and when the project last started a task.
	share     float64
	lastStart int64

	sortsLast bool // it comes after the others of its priority and class
}

// Compare returns a negative number if this waiter comes before the other one.
func (t *Waiter) Compare(other *Waiter) int {
	order := cmp.Or(
		cmp.Compare(other.Job.Spec.Priority, t.Job.Spec.Priority), // highest first
		cmp.Compare(t.Class, other.Class),
		bidding.FalseFirst(t.sortsLast, other.sortsLast),
		cmp.Compare(t.share, other.share),
		cmp.Compare(t.lastStart, other.lastStart),
		cmp.Compare(t.Key.Incarnation, other.Key.Incarnation), // oldest first
	)
	if order != 0 {
		return order
	}

	// Order jobs created in the same millisecond by a hash, so that names early in the alphabet have no advantage.
	const noNode = ""
	hash := world.Rendezvous(t.Key.Job, noNode)
	otherHash := world.Rendezvous(other.Key.Job, noNode)
	if hash != otherHash {
		return cmp.Compare(hash, otherHash)
	}
	return t.Key.Compare(other.Key)
}

// isUrgent reports whether the waiter is a global task, or the first task of a service that is down.
func (t *Waiter) isUrgent() bool { return t.Class <= ClassDown }

// A Queue has the waiters of the whole cluster, in the order in which they get capacity.
type Queue struct {
	Waiters []*Waiter
	// Overflows says that there are more than maxWaiters seats. Capacity is then plentiful, and the waiters beyond have no seat yet.
	Overflows bool

	first map[string]*Waiter // by job
	ready map[string]bool    // the jobs of which a waiter has a seat that is ready
}

// Queue builds the queue for the named jobs, which should be all jobs with unserved slots. It reads Index.Reserved, so the world must not
// be a snapshot.
func (r QueueRules) Queue(jobs []string) *Queue { return r.buildQueue(jobs, "") }

// QueueForBid is like [QueueRules.Queue], but for deciding a bid or an award for bidJob, which is never skipped. That job is about to
// choose its node. If it is down, it is queued behind the other services that are down, so that it does not take a node that they need.
func (r QueueRules) QueueForBid(jobs []string, bidJob string) *Queue {
	if _, listed := slices.BinarySearch(jobs, bidJob); !listed {
		jobs = append(slices.Clip(jobs), bidJob)
	}
	return r.buildQueue(jobs, bidJob)
}

// buildQueue sorts the jobs' tasks that are waiting for a node, and sets capacity aside for them in that order. bidJob is
// the job that this node is bidding for, or ""; see [QueueRules.QueueForBid].
func (r QueueRules) buildQueue(jobs []string, bidJob string) *Queue {
	queue := r.unsortedQueue(jobs, bidJob)
	r.addReplacements(queue, bidJob)
	r.sortWaiters(queue.Waiters)
	queue.Overflows = r.assignSeats(queue.Waiters)

	for _, waiter := range queue.Waiters {
		if waiter.Seat.Ready {
			queue.ready[waiter.Key.Job] = true
		}
	}
	return queue
}

// unsortedQueue collects the jobs' tasks that are waiting for a node. bidJob is the job that this node is bidding for, or
// "".
func (r QueueRules) unsortedQueue(jobs []string, bidJob string) *Queue {
	queue := &Queue{first: make(map[string]*Waiter, len(jobs)), ready: map[string]bool{}}
	var slots []int // one buffer for all jobs, since each tick and bid makes a queue
	for _, name := range jobs {
		job := r.index.Job(name)
		if job == nil || !r.mayStart(job) {
			continue
		}

		slots = r.facts.AppendAwaitingNode(slots[:0], job, maxWaiters)
		if len(slots) == 0 {
			continue
		}

		// The auctioned job is never skipped.
		isAuctioned := name == bidJob
		if !isAuctioned && r.IsSkipped(job.Slot(slots[0])) {
			continue
		}

		waiters := r.waitersOf(job, slots)
		first := waiters[0]
		if isAuctioned && first.Class == ClassDown {
			// Other services may be down too. Queue this one behind them, so that it does not take a node that they need.
			first.sortsLast = true
		}
		queue.first[name] = first
		queue.Waiters = append(queue.Waiters, waiters...)
	}
	return queue
}

// sortWaiters sorts the waiters into queue order. The batch tasks of different projects are interleaved.
func (r QueueRules) sortWaiters(waiters []*Waiter) {
	slices.SortFunc(waiters, (*Waiter).Compare)

	loads := newProjectLoads(waiters)
	if len(loads) < 2 {
		return
	}

	// Several projects compete for batch capacity. Sort again, now with each project's share of the cluster.
	r.addBatchLoads(loads)
	r.setShares(waiters, loads)
	slices.SortStableFunc(waiters, (*Waiter).Compare)
}

// IsUncontested reports whether the job is queued, and can use the node without delaying other work.
func (q *Queue) IsUncontested(job string, node api.NodeID) bool {
	own := q.first[job]
	if own == nil {
		return false
	}

	count := min(len(q.Waiters), maxWaiters)
	for _, waiter := range q.Waiters[:count] {
		if !waiter.Seat.Fits {
			// Some task found no free capacity.
			return false
		}

		competesForNode := waiter.Seat.Node == node && waiter.Key.Job != job
		takesPrecedence := waiter.isUrgent() || waiter.Job.Spec.Priority > own.Job.Spec.Priority
		if competesForNode && takesPrecedence {
			return false
		}
	}
	return true
}

// Blocks reports whether the named job waits in the queue, and none of its tasks can have capacity now.
func (q *Queue) Blocks(job string) bool { return q.first[job] != nil && !q.ready[job] }

// First returns the job's first waiter in the queue. If the job is not queued, it returns a placeholder that sorts
// where the job would.
func (q *Queue) First(j *record.Job) *Waiter {
	if t := q.first[j.Spec.Name]; t != nil {
		return t
	}
	return &Waiter{Job: j, Key: j.Slot(0), Class: ClassOf(&j.Spec)}
}

// IsSkipped reports whether the queue is temporarily ignoring the slot and its job, because the slot did not use the free capacity that was
// set aside for it.
func (r QueueRules) IsSkipped(k record.SlotKey) bool {
	v := r.memory[k].Place()
	return v != nil && r.now.Before(v.SkippedUntil)
}

// waitersOf returns a queue entry for each of the job's given slots. There must be at least one slot.
func (r QueueRules) waitersOf(j *record.Job, slots []int) []*Waiter {
	class := ClassOf(&j.Spec)
	waiters := make([]*Waiter, len(slots))
	for i, slot := range slots {
		waiters[i] = &Waiter{Job: j.VersionForSlot(slot), Key: j.Slot(slot), Class: class}
	}

	// One task is enough to bring a service back, so only the first is urgent.
	if class == ClassService && r.facts.IsDown(j) {
		waiters[0].Class = ClassDown
	}
	return waiters
}

// mayStart reports whether the job has everything that it needs to start, apart from a node to run on.
func (r QueueRules) mayStart(job *record.Job) bool {
	if job.Lifecycle().AtMostOnce {
		awarder := r.facts.Node(job.Awarder.Node)
		if !awarder.IsAwarderOf(job) {
			return false
		}
	}
	return r.facts.WhyNoSecret(job) == nil
}

// IsInQueue reports whether the slot is waiting only for a node, and its last attempt has not failed.
func (r QueueRules) IsInQueue(job *record.Job, key record.SlotKey) bool {
	attempt := r.assignmentOf(key)
	if attempt != nil && attempt.State == api.Failed {
		return false
	}
	return r.facts.AwaitsNode(job, key) && r.mayStart(job)
}

// A projectLoad is the cluster capacity used by one project's batch tasks. All jobs without a project count as a single project.
type projectLoad struct {
	reserved  api.Resources
	lastStart int64 // in Unix ms
}

// addBatchLoads fills in each listed project's load: the resources reserved by its live batch tasks, and when it last started one.
func (r QueueRules) addBatchLoads(loads map[string]*projectLoad) {
	for _, past := range r.index.PastBatches() {
		if load := loads[past.Project]; load != nil && past.Queued {
			load.lastStart = max(load.lastStart, past.LastStart)
		}
	}

	for name, tasks := range r.index.Slots.All() {
		job := r.index.Job(name)
		if job == nil || ClassOf(&job.Spec) != ClassBatch {
			continue
		}
		load := loads[job.Spec.Project()]
		if load == nil {
			continue
		}

		for _, task := range tasks {
			load.lastStart = max(load.lastStart, task.AcceptedAt.UnixMilli())
			if task.State.Live() && r.facts.Node(task.Owner()).Up() {
				load.reserved = load.reserved.Add(job.Spec.Resources)
			}
		}
	}
}

// newProjectLoads returns an empty load for each project that has waiting batch tasks.
func newProjectLoads(waiters []*Waiter) map[string]*projectLoad {
	loads := map[string]*projectLoad{}
	for _, waiter := range waiters {
		project := waiter.Job.Spec.Project()
		if waiter.Class == ClassBatch && loads[project] == nil {
			loads[project] = &projectLoad{}
		}
	}
	return loads
}

// setShares lets projects take turns at running batch tasks. It gives each waiting task the fraction of the cluster that
// its project will be using when the task's turn comes. The waiters must be sorted by age.
func (r QueueRules) setShares(waiters []*Waiter, loads map[string]*projectLoad) {
	var total api.Resources
	for _, node := range r.nodes {
		total = total.Add(node.Capacity)
	}

	for _, waiter := range waiters {
		if waiter.Class != ClassBatch {
			continue
		}
		load := loads[waiter.Job.Spec.Project()]
		waiter.share = dominantShare(load.reserved, total)
		waiter.lastStart = load.lastStart

		// This task counts against the project's later tasks.
		load.reserved = load.reserved.Add(waiter.Job.Spec.Resources)
	}
}

// dominantShare returns the reserved fraction of the total CPU or memory, whichever is larger.
func dominantShare(reserved, total api.Resources) float64 {
	cpuShare := float64(reserved.CPUs) / float64(max(1, total.CPUs))
	memoryShare := float64(reserved.Memory) / float64(max(1, total.Memory))
	return max(cpuShare, memoryShare)
}
