package capacity

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/planted"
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
	facts      queueFacts
	index      *index.Index
	now        time.Time
	nodes      map[api.NodeID]*world.Node
	slotRecord func(record.SlotKey) *record.Assignment
	changed    func(record.SlotKey) time.Time
	bug        planted.Bug
	preemption PreemptionRules
}

// queueFacts is the part of [world.World] that [QueueRules] use.
type queueFacts interface {
	AppendAwaitingNode(slots []int, j *record.Job, limit int) []int
	AwaitsNode(j *record.Job, k record.SlotKey) bool
	IsDown(j *record.Job) bool
	Node(id api.NodeID) *world.Node
	Suits(n *world.Node, j *record.Job, k record.SlotKey) bool
	VacancyOf(k record.SlotKey) *world.Vacancy
	WhyNoSecret(j *record.Job) *reason.Reason
	WhyPortTaken(n *world.Node, j *record.Job) *reason.Reason
}

// Queueing returns the QueueRules for the given view of the cluster.
func Queueing(w *world.World) QueueRules {
	return QueueRules{
		facts: w, index: w.Index, now: w.Now, nodes: w.Nodes, slotRecord: w.Slots, changed: w.Changed, bug: w.Bug,
		preemption: Preemption(w),
	}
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
	switch kind := record.LifecycleOf(spec); {
	case kind.Global:
		return ClassGlobal
	case !kind.Batch:
		return ClassService
	case kind.Scheduled, spec.Attended, spec.Labels[api.LabelPreStartOf] != "":
		return ClassInteractive
	}
	return ClassBatch
}

// A Waiter is an unserved slot that would start if a node took it.
type Waiter struct {
	Job   *record.Job // in the version for the slot
	Key   record.SlotKey
	Class Class
	Seat  Seat

	// For ClassBatch: the project's share of the cluster before this task starts, and when the project last started a task.
	share     float64
	lastStart int64

	last bool // it comes after the others of its priority and class
}

// Compare returns a negative number if this waiter comes before the other one. Jobs created in the same millisecond are ordered by a hash,
// so that names early in the alphabet have no advantage.
func (t *Waiter) Compare(other *Waiter) int {
	order := cmp.Or(
		cmp.Compare(other.Job.Spec.Priority, t.Job.Spec.Priority),
		cmp.Compare(t.Class, other.Class),
		bidding.FalseFirst(t.last, other.last),
		cmp.Compare(t.share, other.share),
		cmp.Compare(t.lastStart, other.lastStart),
		cmp.Compare(t.Key.Incarnation, other.Key.Incarnation),
	)
	if order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(world.Rendezvous(t.Key.Job, ""), world.Rendezvous(other.Key.Job, "")), t.Key.Compare(other.Key))
}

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
func (r QueueRules) Queue(jobs []string) *Queue { return r.queue(jobs, "") }

// QueueForBid is like [QueueRules.Queue], but for deciding a bid or an award for bidJob, which is never skipped. That job is about to
// choose its node. If it is down, it is queued behind the other services that are down, so that it does not take a node that they need.
func (r QueueRules) QueueForBid(jobs []string, bidJob string) *Queue {
	if _, listed := slices.BinarySearch(jobs, bidJob); !listed {
		jobs = append(slices.Clip(jobs), bidJob)
	}
	return r.queue(jobs, bidJob)
}

// queue collects the waiting slots of the jobs, sorts them, and sets capacity aside for them in order. See [QueueRules.QueueForBid] for
// bidJob, which may be "".
func (r QueueRules) queue(jobs []string, bidJob string) *Queue {
	q := &Queue{first: make(map[string]*Waiter, len(jobs)), ready: map[string]bool{}}
	var slots []int // one buffer for all jobs, since each tick and bid makes a queue
	for _, name := range jobs {
		j := r.index.Job(name)
		if j == nil || !r.mayStart(j) {
			continue
		}

		slots = r.facts.AppendAwaitingNode(slots[:0], j, maxWaiters)
		if len(slots) == 0 || name != bidJob && r.IsSkipped(j.Slot(slots[0])) {
			continue
		}

		waiters := r.waitersOf(j, slots)
		waiters[0].last = name == bidJob && waiters[0].Class == ClassDown
		q.first[name] = waiters[0]
		q.Waiters = append(q.Waiters, waiters...)
	}

	slices.SortFunc(q.Waiters, (*Waiter).Compare)
	if r.bug != planted.SharesNoBatchCapacity && r.shareBetweenProjects(q.Waiters) { // only the simulator plants bugs
		slices.SortStableFunc(q.Waiters, (*Waiter).Compare)
	}

	q.Overflows = r.seatAll(q.Waiters)
	for _, waiter := range q.Waiters {
		if waiter.Seat.Ready {
			q.ready[waiter.Key.Job] = true
		}
	}
	return q
}

// IsUncontested reports whether a queued job can use the node without delaying other work. That requires that every waiting task fits into
// free capacity, and that none of the node's capacity is set aside for another, more urgent job. It returns false if the job is not queued.
func (q *Queue) IsUncontested(job string, node api.NodeID) bool {
	own := q.first[job]
	if own == nil {
		return false
	}

	seatable := q.Waiters[:min(len(q.Waiters), maxWaiters)]
	return !slices.ContainsFunc(seatable, func(waiter *Waiter) bool {
		isMoreUrgent := waiter.Job.Spec.Priority > own.Job.Spec.Priority || waiter.Class <= ClassDown
		return !waiter.Seat.Fits || waiter.Seat.Node == node && waiter.Key.Job != job && isMoreUrgent
	})
}

// Blocks reports whether the named job waits in the queue, and none of its tasks can have capacity now.
func (q *Queue) Blocks(job string) bool { return q.first[job] != nil && !q.ready[job] }

// First returns the job's first waiter in the queue. If the job is not queued, as during an update, it returns a placeholder that sorts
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
	v := r.facts.VacancyOf(k)
	return v != nil && r.now.Before(v.SkippedUntil)
}

// waitersOf returns a queue entry for each of the job's given slots. There must be at least one slot.
func (r QueueRules) waitersOf(j *record.Job, slots []int) []*Waiter {
	class := ClassOf(&j.Spec)
	waiters := make([]*Waiter, len(slots))
	for i, slot := range slots {
		waiters[i] = &Waiter{Job: j.ForSlot(slot), Key: j.Slot(slot), Class: class}
	}

	// One task is enough to bring a service back, so only the first is urgent.
	if class == ClassService && r.facts.IsDown(j) {
		waiters[0].Class = ClassDown
	}
	return waiters
}

// mayStart reports whether the job has everything that it needs to start, apart from a node to run on.
func (r QueueRules) mayStart(j *record.Job) bool {
	hasNoAwarder := j.Lifecycle().AtMostOnce && !r.facts.Node(j.Awarder.Node).IsAwarderOf(j)
	return !hasNoAwarder && r.facts.WhyNoSecret(j) == nil
}

// IsInQueue reports whether the slot is waiting only for a node, and its last attempt has not failed.
func (r QueueRules) IsInQueue(j *record.Job, k record.SlotKey) bool {
	a := r.slotRecord(k)
	return (a == nil || a.State != api.Failed) && r.facts.AwaitsNode(j, k) && r.mayStart(j)
}

// A projectLoad is the cluster capacity used by one project's batch tasks. All jobs without a project count as a single project.
type projectLoad struct {
	reserved  api.Resources
	lastStart int64 // in Unix ms
}

// shareBetweenProjects prepares fair sharing of batch capacity between projects. For each waiting batch task, it computes the fraction of
// the cluster's CPU or memory, whichever is larger, that the project will hold when the task's turn comes. Sorting by that fraction
// interleaves the projects.
//
// The waiters must be sorted by age. If fewer than two projects are waiting, it changes nothing and returns false.
func (r QueueRules) shareBetweenProjects(waiters []*Waiter) bool {
	loads := map[string]*projectLoad{}
	for _, t := range waiters {
		if project := t.Job.Spec.Project(); t.Class == ClassBatch && loads[project] == nil {
			loads[project] = &projectLoad{}
		}
	}
	if len(loads) < 2 {
		return false
	}

	r.addBatchLoads(loads)

	var total api.Resources
	for _, n := range r.nodes {
		total = total.Add(n.Capacity)
	}

	for _, t := range waiters {
		if t.Class != ClassBatch {
			continue
		}
		load := loads[t.Job.Spec.Project()]
		t.share = max(float64(load.reserved.CPUs)/float64(max(1, total.CPUs)), float64(load.reserved.Memory)/float64(max(1, total.Memory)))
		t.lastStart = load.lastStart
		load.reserved = load.reserved.Add(t.Job.Spec.Resources)
	}
	return true
}

// addBatchLoads fills in each listed project's load: the resources reserved by its live batch tasks, and when it last started one.
func (r QueueRules) addBatchLoads(loads map[string]*projectLoad) {
	for name, slots := range r.index.Slots {
		j := r.index.Jobs[name]
		if j == nil || ClassOf(&j.Spec) != ClassBatch || loads[j.Spec.Project()] == nil {
			continue
		}

		load := loads[j.Spec.Project()]
		for _, a := range slots {
			load.lastStart = max(load.lastStart, a.AcceptedAt.UnixMilli())
			if a.State.Live() && r.facts.Node(a.Owner()).Up() {
				load.reserved = load.reserved.Add(j.Spec.Resources)
			}
		}
	}
}
