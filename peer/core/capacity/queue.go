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

// Each job has its own coordinator, so no node owns a queue of all waiting tasks. But every node sees them in the table, puts them into the
// same order, and gives each the same seat: the node whose capacity is meant for it. Coordinators auction the tasks that have a seat, and
// bidders keep a seat from the tasks behind it. Nodes whose tables differ may disagree for a moment, which costs only time.

// QueueRules put the waiting tasks of all jobs into one order, and give each its seat.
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

// queueFacts is what [QueueRules] ask of a [world.World].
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

// Queueing returns the QueueRules for the cluster that w shows.
func Queueing(w *world.World) QueueRules {
	return QueueRules{
		facts: w, index: w.Index, now: w.Now, nodes: w.Nodes, slotRecord: w.Slots, changed: w.Changed, bug: w.Bug,
		preemption: Preemption(w),
	}
}

// maxWaiters limits the waiters of one job, and the seats of all, and so the work for one tick or bid.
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

// ClassOf returns the class of the tasks of spec, without regard to whether the service is down.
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

	// For ClassBatch: the share of the cluster that its project has before it starts, and when that project last started a task.
	share     float64
	lastStart int64

	last bool // it comes after the others of its priority and class
}

// Compare is negative if t comes before other. Jobs of the same millisecond are ordered by a hash, so that no name is ever favoured.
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

// Queue returns the queue of the named jobs, which are those with unserved slots. It reads Index.Reserved, so the world must not be a
// snapshot.
func (r QueueRules) Queue(jobs []string) *Queue { return r.queue(jobs, "") }

// QueueForBid is like [QueueRules.Queue], for a bid or an award of the job named own. That job is about to choose its node, so if it is
// down, it leaves the other services that are down their choice. It is never skipped.
func (r QueueRules) QueueForBid(jobs []string, own string) *Queue {
	if _, listed := slices.BinarySearch(jobs, own); !listed {
		jobs = append(slices.Clip(jobs), own)
	}
	return r.queue(jobs, own)
}

func (r QueueRules) queue(jobs []string, own string) *Queue {
	q := &Queue{first: make(map[string]*Waiter, len(jobs)), ready: map[string]bool{}}
	var slots []int // one buffer for all jobs, since each tick and bid makes a queue
	for _, name := range jobs {
		j := r.index.Job(name)
		if j == nil || !r.mayStart(j) {
			continue
		}

		slots = r.facts.AppendAwaitingNode(slots[:0], j, maxWaiters)
		if len(slots) == 0 || name != own && r.IsSkipped(j.Slot(slots[0])) {
			continue
		}

		waiters := r.waitersOf(j, slots)
		waiters[0].last = name == own && waiters[0].Class == ClassDown
		q.first[name] = waiters[0]
		q.Waiters = append(q.Waiters, waiters...)
	}

	slices.SortFunc(q.Waiters, (*Waiter).Compare)
	if r.bug != planted.SharesNoBatchCapacity && r.shareBetweenProjects(q.Waiters) {
		slices.SortStableFunc(q.Waiters, (*Waiter).Compare)
	}

	q.Overflows = r.seatAll(q.Waiters)
	for _, t := range q.Waiters {
		if t.Seat.Ready {
			q.ready[t.Key.Job] = true
		}
	}
	return q
}

// IsUncontested reports whether the named job is in the queue, every waiter has free capacity, and the node has no seat that the job would
// have to leave to a more urgent one.
func (q *Queue) IsUncontested(job string, node api.NodeID) bool {
	own := q.first[job]
	if own == nil {
		return false
	}

	seatable := q.Waiters[:min(len(q.Waiters), maxWaiters)]
	return !slices.ContainsFunc(seatable, func(t *Waiter) bool {
		isMoreUrgent := t.Job.Spec.Priority > own.Job.Spec.Priority || t.Class <= ClassDown
		return !t.Seat.Fits || t.Seat.Node == node && t.Key.Job != job && isMoreUrgent
	})
}

// Blocks reports whether the named job waits in the queue, and none of its tasks can have capacity now.
func (q *Queue) Blocks(job string) bool { return q.first[job] != nil && !q.ready[job] }

// First returns the foremost waiter of j. For a job that is not in the queue, as during an update, it returns one that stands for the
// job's place in the order.
func (q *Queue) First(j *record.Job) *Waiter {
	if t := q.first[j.Spec.Name]; t != nil {
		return t
	}
	return &Waiter{Job: j, Key: j.Slot(0), Class: ClassOf(&j.Spec)}
}

// IsSkipped reports whether the queue goes on without slot k and its job, since it has left free capacity unused.
func (r QueueRules) IsSkipped(k record.SlotKey) bool {
	v := r.facts.VacancyOf(k)
	return v != nil && r.now.Before(v.SkippedUntil)
}

// waitersOf returns the waiters for these slots of j. There is at least one slot.
func (r QueueRules) waitersOf(j *record.Job, slots []int) []*Waiter {
	class := ClassOf(&j.Spec)
	waiters := make([]*Waiter, len(slots))
	for i, slot := range slots {
		waiters[i] = &Waiter{Job: j.ForSlot(slot), Key: j.Slot(slot), Class: class}
	}

	if class == ClassService && r.facts.IsDown(j) {
		waiters[0].Class = ClassDown
	}
	return waiters
}

// mayStart reports whether j has all that it needs, except a node.
func (r QueueRules) mayStart(j *record.Job) bool {
	hasNoAwarder := j.Lifecycle().AtMostOnce && !r.facts.Node(j.Awarder.Node).IsAwarderOf(j)
	return !hasNoAwarder && r.facts.WhyNoSecret(j) == nil
}

// IsInQueue reports whether slot k of j would start if a node took it, and its last attempt has not failed.
func (r QueueRules) IsInQueue(j *record.Job, k record.SlotKey) bool {
	a := r.slotRecord(k)
	return (a == nil || a.State != api.Failed) && r.facts.AwaitsNode(j, k) && r.mayStart(j)
}

// A projectLoad is what the batch tasks of a project have of the cluster. Jobs without a project count as one.
type projectLoad struct {
	reserved  api.Resources
	lastStart int64 // in Unix ms
}

// shareBetweenProjects gives each batch waiter the share of the cluster that its project will have when its turn comes, by the scarcer
// resource. Sorting by that interleaves the projects. The waiters have to be sorted by age. It reports whether there are several projects.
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

// addBatchLoads adds the batch tasks of the table to the loads of their projects.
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
