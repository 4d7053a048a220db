package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// withheldFrom returns the capacity that this node withholds from an auctioned job, because the queue has set it aside for waiting tasks of
// other jobs. The result for the given slot also applies to the other slots of its auction. The job does not have to be in the table.
func (bd *Bidder) withheldFrom(w *world.World, spec *api.Job, k record.SlotKey) (kept bidding.WithheldCapacity) {
	// Nothing is withheld unless another job is waiting. Only the simulator sets the planted bug.
	isOtherJob := func(name string) bool { return name != k.Job }
	if !slices.ContainsFunc(bd.waitingJobs(), isOtherJob) || w.Bug == planted.KeepsNoRoom {
		return nil
	}

	asker := auctionedJob{priority: spec.Priority, class: capacity.ClassOf(spec)}
	isDown := asker.class == capacity.ClassService
	if j := bd.index.Jobs[k.Job]; j != nil && j.Incarnation() == k.Incarnation {
		if isReplaced(w, j, k) {
			return nil
		}
		isDown = isDown && w.IsDown(j)
	}

	q := capacity.Queueing(w).QueueForBid(bd.waitingJobs(), k.Job)
	asker.locate(q, k.Job, bd.cfg.ID)
	for position, waiter := range q.Waiters {
		// Consider only other jobs' tasks that are queued for this node and could start here.
		if waiter.Seat.Node != bd.cfg.ID || waiter.Key.Job == k.Job || bd.cannotStart(waiter.Job, w.Now) {
			continue
		}
		if withheld, ok := asker.yieldsTo(waiter, position); ok {
			// The job may still take the capacity for one task if it is also a service that is down, and fits nowhere else.
			withheld.ExceptFirst = withheld.ExceptFirst && isDown && !asker.fitsElsewhere
			kept = append(kept, withheld)
		}
	}
	return kept
}

// auctionedJob describes the job that a node is bidding on, and its position in the queue of waiting tasks.
type auctionedJob struct {
	priority int
	class    capacity.Class

	listed        bool // the job has tasks in the queue; false if its record has not arrived
	firstUnseated int  // the position of its first task that cannot get capacity now; 0 if all can
	last          int  // the position of its last task
	fitsElsewhere bool // one of its tasks fits into free capacity on another node
}

// locate records the positions of the job's tasks in the queue, and whether any of them fits on a node other than the bidder.
func (a *auctionedJob) locate(q *capacity.Queue, job string, bidder api.NodeID) {
	found := q.Overflows // in that case the queue shows capacity for all, so leave firstUnseated at 0
	for position, waiter := range q.Waiters {
		if waiter.Key.Job != job {
			continue
		}

		a.listed = true
		a.last = position
		a.fitsElsewhere = a.fitsElsewhere || waiter.Seat.Fits && waiter.Seat.Node != bidder
		if !waiter.Seat.Ready && !found {
			a.firstUnseated = position
			found = true
		}
	}
}

// yieldsTo reports whether the auctioned job must leave capacity for another job's waiting task at the given queue position, and
// returns that capacity.
//
// Capacity is always withheld for a higher priority, for a repair (a global task or a service that is down), and for an earlier
// reservation. For other tasks it is withheld only if there is not enough for both jobs, so that the queue does not distort placement
// in a cluster with enough capacity.
func (a *auctionedJob) yieldsTo(waiter *capacity.Waiter, position int) (withheld bidding.Withholding, yields bool) {
	withheld = bidding.Withholding{Task: waiter.Key.String(), Resources: waiter.Job.Spec.Resources}
	priority := waiter.Job.Spec.Priority
	switch {
	case priority > a.priority:
		withheld.Why = reason.New(reason.WithheldByPriority, priority).String()
		return withheld, true
	case priority < a.priority, waiter.Class > a.class:
		// The waiting task is less urgent.
		return withheld, false
	case waiter.Class == capacity.ClassGlobal && a.class != capacity.ClassGlobal:
		withheld.Why = reason.New(reason.WithheldForGlobal).String()
		return withheld, true
	case waiter.Class == capacity.ClassDown:
		withheld.Why = reason.New(reason.WithheldForService).String()
		withheld.ExceptFirst = true
		return withheld, true
	}

	// Otherwise queue order decides. A seat that is not ready is a reservation that is still collecting capacity.
	withheld.Resources = waiter.Seat.Held
	withheld.Why = reason.New(reason.WithheldByOrder).String()
	if !a.listed {
		return withheld, !waiter.Seat.Ready && waiter.Class < a.class
	}
	return withheld, position < a.firstUnseated || !waiter.Seat.Ready && position < a.last
}

// isReplaced reports whether the slot's next attempt replaces a task that is running, or that was stopped to make way for it. No
// capacity is withheld from such an attempt: it frees as much as it takes, and an update must not leave a job without its task.
func isReplaced(w *world.World, j *record.Job, k record.SlotKey) bool {
	a := w.Slots(k)
	if w.NeedsSpare(j, a) { // a spare runs in addition to the original, and frees nothing
		return false
	}
	released := a != nil && a.State == api.Stopped && a.Replaces != "" && !a.Preempted()
	return released || w.Condition(j, k) == world.Served || w.Earlier(j, k) != nil
}

// cannotStart reports whether this node recently failed to pull the job's image or to run its tasks.
func (bd *Bidder) cannotStart(j *record.Job, now time.Time) bool {
	_, excluded := bd.failures.excluded(j.Spec.Name, j.Hash, now)
	image := bd.prefetcher.unprepared(j, now)
	fetchFailed := image != nil && image.Code == bidding.CodeNotPrepared
	return excluded != nil || bd.failures.platformRefusal(j.Spec.PinnedImage(), now) != nil || fetchFailed
}
