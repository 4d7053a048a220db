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

// keptFrom returns the capacity that this node withholds from slot k of a job with that spec, and from the other slots of its auction. The
// table need not have the job.
func (bd *Bidder) keptFrom(w *world.World, spec *api.Job, k record.SlotKey) (kept bidding.KeptRoom) {
	isOtherJob := func(name string) bool { return name != k.Job }
	if !slices.ContainsFunc(bd.waitingJobs(), isOtherJob) || w.Bug == planted.KeepsNoRoom {
		return nil
	}

	asker := asker{priority: spec.Priority, class: capacity.ClassOf(spec)}
	isDown := asker.class == capacity.ClassService
	if j := bd.index.Jobs[k.Job]; j != nil && j.Incarnation() == k.Incarnation {
		if isReplaced(w, j, k) {
			return nil
		}
		isDown = isDown && w.IsDown(j)
	}

	q := capacity.Queueing(w).QueueForBid(bd.waitingJobs(), k.Job)
	asker.locate(q, k.Job, bd.cfg.ID)
	for at, t := range q.Waiters {
		if t.Seat.Node != bd.cfg.ID || t.Key.Job == k.Job || bd.cannotStart(t.Job, w.Now) {
			continue
		}
		if room, ok := asker.yieldsTo(t, at); ok {
			room.ExceptFirst = room.ExceptFirst && isDown && !asker.fitsElsewhere
			kept = append(kept, room)
		}
	}
	return kept
}

// An asker is the job for which a node bids, with its place in the queue.
type asker struct {
	priority int
	class    capacity.Class

	listed        bool // it has waiters in the queue; it has none if its record has yet to arrive
	firstUnseated int  // the index of its first waiter that cannot have capacity now; 0 if all can
	last          int  // the index of its last waiter
	fitsElsewhere bool // one of its waiters has free capacity on another node
}

// locate finds the place of the named job in q, for a bid of the node self.
func (a *asker) locate(q *capacity.Queue, job string, self api.NodeID) {
	found := q.Overflows // then there is capacity for all, as far as the queue shows
	for at, t := range q.Waiters {
		if t.Key.Job != job {
			continue
		}

		a.listed = true
		a.last = at
		a.fitsElsewhere = a.fitsElsewhere || t.Seat.Fits && t.Seat.Node != self
		if !t.Seat.Ready && !found {
			a.firstUnseated = at
			found = true
		}
	}
}

// yieldsTo returns the capacity that the asker has to leave for the waiter t of another job, which is at that index of the queue.
//
// A higher priority, a repair and a reservation always keep their seats. Other waiters do so only if there is too little capacity for both,
// so that the seats do not distort the placement in a cluster that has enough.
func (a *asker) yieldsTo(t *capacity.Waiter, at int) (room bidding.Kept, yields bool) {
	room = bidding.Kept{Task: t.Key.String(), Resources: t.Job.Spec.Resources}
	priority := t.Job.Spec.Priority
	switch {
	case priority > a.priority:
		room.Why = reason.New(reason.KeptByPriority, priority).String()
		return room, true
	case priority < a.priority, t.Class > a.class:
		return room, false
	case t.Class == capacity.ClassGlobal && a.class != capacity.ClassGlobal:
		room.Why = reason.New(reason.KeptForGlobal).String()
		return room, true
	case t.Class == capacity.ClassDown:
		room.Why = reason.New(reason.KeptForService).String()
		room.ExceptFirst = true
		return room, true
	}

	room.Resources = t.Seat.Held
	room.Why = reason.New(reason.KeptByOrder).String()
	if !a.listed {
		return room, !t.Seat.Ready && t.Class < a.class
	}
	return room, at < a.firstUnseated || !t.Seat.Ready && at < a.last
}

// isReplaced reports whether the next attempt at slot k of j follows a task that runs, or that was released for it. No room is kept from
// such an attempt: it frees as much as it takes, and an update must not cost a job its task.
func isReplaced(w *world.World, j *record.Job, k record.SlotKey) bool {
	a := w.Slots(k)
	if w.NeedsSpare(j, a) { // it frees nothing
		return false
	}
	released := a != nil && a.State == api.Stopped && a.Replaces != "" && !a.Preempted()
	return released || w.Condition(j, k) == world.Served || w.Earlier(j, k) != nil
}

// cannotStart reports whether this node has lately failed to fetch the image of j, or to run its tasks.
func (bd *Bidder) cannotStart(j *record.Job, now time.Time) bool {
	_, excluded := bd.failures.excluded(j.Spec.Name, j.Hash, now)
	image := bd.prefetcher.unprepared(j, now)
	fetchFailed := image != nil && image.Code == bidding.CodeNotPrepared
	return excluded != nil || bd.failures.absentImage(j.Spec.PinnedImage(), now) != nil || fetchFailed
}
