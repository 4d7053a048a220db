package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file applies [capacity.Queue] at each tick: it wakes the slots that have got a seat, skips those that do not use theirs, and holds
// auctions in the order of the queue. kept.go applies it to bids.

const (
	// firstSkip is how long the queue goes on without a waiter that has left free capacity unused. Each further skip is four times as long,
	// up to maxSkipGrowth times, so that many waiters that cannot start do not block the queue in turn.
	firstSkip     = time.Minute
	maxSkipGrowth = 4

	// Timed retries of batch work that has no seat find nothing unless the table is wrong. So a node holds at most probeBurst of them at
	// once, and then one in probeEvery. It puts the others off by up to probeDelay.
	probeBurst = 16
	probeEvery = 5 * time.Second
	probeDelay = time.Minute
)

// waiting is what a node remembers of the tasks that wait for a node.
type waiting struct {
	jobs     []string         // those that had unserved slots at the last tick, sorted
	queue    *capacity.Queue  // of the last tick; nil before the first
	seated   []record.SlotKey // the slots that had a seat at the last tick
	probesAt time.Time        // when the probes so far are paid off, at one in probeEvery
}

// mayProbe reports whether this node may hold one more auction for a job that has no seat, and counts it if so.
func (q *waiting) mayProbe(now time.Time) bool {
	debt := q.probesAt.Sub(now)
	if debt < 0 || debt > 2*probeBurst*probeEvery { // the clock may have been set back
		debt = 0
	}
	if debt >= probeBurst*probeEvery {
		return false
	}

	q.probesAt = now.Add(debt + probeEvery)
	return true
}

// noteQueue returns the queue of this tick, and notes its seats in the vacancies.
func (au *Auctioneer) noteQueue(w *world.World) *capacity.Queue {
	jobs := map[string]bool{}
	for k, m := range w.Memory {
		if m.Vacancy != nil {
			jobs[k.Job] = true
		}
	}

	au.waiting.jobs = slices.Sorted(maps.Keys(jobs))
	q := capacity.Queueing(w).Queue(au.waiting.jobs)
	au.waiting.queue = q

	before := au.waiting.seated
	au.waiting.seated = nil
	hasSeat := map[record.SlotKey]bool{}
	for _, t := range q.Waiters {
		if t.Seat.Node != "" && w.VacancyOf(t.Key) != nil {
			hasSeat[t.Key] = true
			au.waiting.seated = append(au.waiting.seated, t.Key)
			noteSeat(au.memoryOf(t.Key).Vacancy, t, w)
		}
	}

	for _, k := range before {
		if !hasSeat[k] && w.VacancyOf(k) != nil {
			v := au.memoryOf(k).Vacancy
			v.ReadyOn = ""
			v.UnusedSince = time.Time{}
		}
	}
	return q
}

// noteSeat updates the vacancy of the waiter t, which has a seat.
func noteSeat(v *world.Vacancy, t *capacity.Waiter, w *world.World) {
	now := w.Now
	if !t.Seat.Fits {
		v.ReservedSince = cmp.Or(v.ReservedSince, now)
	}

	// The table does not show containers that are still being stopped, but gossip does.
	isFree := t.Seat.Fits && t.Job.Spec.Resources.Fits(w.Node(t.Seat.Node).Free)
	switch {
	case !isFree:
		v.UnusedSince = time.Time{}
	case v.UnusedSince.IsZero():
		v.UnusedSince = now
	case now.Sub(v.UnusedSince).Abs() >= capacity.UnusedLimit && w.Bug != planted.SkipsNoWaiter:
		v.SkippedUntil = now.Add(firstSkip << (2 * min(v.Skips, maxSkipGrowth)))
		v.Skips++
	}

	wasReadyOn := v.ReadyOn
	v.ReadyOn = ""
	if !t.Seat.Ready {
		return
	}

	v.ReadyOn = t.Seat.Node
	if v.ReadyOn == wasReadyOn || !v.WaitsForRoom || w.Bug == planted.IgnoresFreedRoom {
		return
	}

	// The capacity is new, so earlier failures say nothing. A lower rank gives the coordinator the usual time to use it.
	v.RetryAt = time.Time{}
	v.Tries = 0
	if soon := now.Add(v.Patience); v.AskAt.After(soon) {
		v.AskAt = soon
	}
}

// inQueueOrder returns the actions of the scheduler with the auctions in the order of the queue, since a node holds only a few at once. It
// leaves out the auctions and the requests to higher ranks that [Auctioneer.putOff] has delayed.
func (au *Auctioneer) inQueueOrder(w *world.World, q *capacity.Queue, actions []action.Action) []action.Action {
	if w.Bug == planted.AuctionsByName {
		return actions
	}

	var auctions []action.Auction
	var others []action.Action
	for _, a := range actions {
		switch a := a.(type) {
		case action.Auction:
			auctions = append(auctions, a)
		case action.AskHigher:
			if !au.isBacklog(w, q, a.Job, a.Slots) {
				others = append(others, a)
				continue
			}
			au.putOff(a.Job, a.Slots, w.Now, func(v *world.Vacancy, until time.Time) { v.AskAt = until })
		default:
			others = append(others, a)
		}
	}

	slices.SortFunc(auctions, func(a, b action.Auction) int {
		return q.First(au.index.Jobs[a.Job]).Compare(q.First(au.index.Jobs[b.Job]))
	})

	for _, a := range auctions {
		if a.Move || !au.isBacklog(w, q, a.Job, a.Slots) || au.waiting.mayProbe(w.Now) {
			others = append(others, a)
			continue
		}

		why := whyQueued(w, q, a.Job).String()
		au.putOff(a.Job, a.Slots, w.Now, func(v *world.Vacancy, until time.Time) {
			v.RetryAt = until
			v.Why = why
		})
	}
	return others
}

// whyQueued says why the named job waits without an auction. It names a reservation for another job, as that node's refusal would: users
// see free capacity there.
func whyQueued(w *world.World, q *capacity.Queue, job string) *reason.Reason {
	for _, t := range q.Waiters {
		if t.Key.Job == job {
			break
		}
		if t.Seat.Node != "" && !t.Seat.Ready && t.Seat.Held.CPUs > 0 {
			return reason.New(reason.BehindReservation, w.NameOf(t.Seat.Node), t.Key)
		}
	}
	return reason.New(reason.InQueue)
}

// isBacklog reports whether the slots are batch work that waits only for its turn.
func (au *Auctioneer) isBacklog(w *world.World, q *capacity.Queue, job string, slots []int) bool {
	j := au.index.Jobs[job]
	return q.Blocks(job) && capacity.ClassOf(&j.Spec) == capacity.ClassBatch && capacity.Queueing(w).LacksOnlyCapacity(j, j.Slot(slots[0]))
}

// putOff calls delay with the vacancy of each slot and the time of its next try. A seat ends that wait.
func (au *Auctioneer) putOff(job string, slots []int, now time.Time, delay func(v *world.Vacancy, until time.Time)) {
	until := now.Add(probeDelay/2 + time.Duration(au.cfg.Random()*float64(probeDelay/2)))
	for _, i := range slots {
		v := au.memoryOf(au.index.Jobs[job].Slot(i)).Vacancy
		v.WaitsForRoom = true
		delay(v, until)
	}
}

// noteComingRoom rewords why slots of j are unplaced if a node is making room for them, since users then need only wait.
func (au *Auctioneer) noteComingRoom(j *record.Job, unplaced []bidding.UnplacedSlot, now time.Time) {
	if j == nil || j.Removed || len(unplaced) == 0 {
		return
	}

	w := au.view(now)
	keepers := keepersOf(w, j, au.waiting.jobs)
	for _, left := range unplaced {
		if j.Lifecycle().Global {
			left = ofOwnNode(left)
		}
		k := j.Slot(left.Slot)
		if why := whyRoomComes(w, left, keepers[left.Slot]); why != nil && w.VacancyOf(k) != nil {
			v := au.memoryOf(k).Vacancy
			v.Why = why.String()
			v.RoomComes = true
		}
	}
}

// keepersOf returns the nodes that keep their capacity for slots of j while other tasks end, by slot number. Jobs names the jobs that have
// unserved slots. Batch work of the usual priority has none: it is expected to wait.
func keepersOf(w *world.World, j *record.Job, jobs []string) map[int]api.NodeID {
	if capacity.ClassOf(&j.Spec) == capacity.ClassBatch && j.Spec.Priority <= 0 {
		return nil
	}

	keepers := map[int]api.NodeID{}
	for _, t := range capacity.Queueing(w).QueueForBid(jobs, j.Spec.Name).Waiters {
		if t.Key.Job == j.Spec.Name && t.Seat.Node != "" && (!t.Seat.Fits || capacity.Queueing(w).HasEndingTasks(t.Seat.Node, j)) {
			keepers[t.Key.Slot] = t.Seat.Node
		}
	}
	return keepers
}

// whyRoomComes says which node is making room for an unplaced slot, or returns nil. Keeper is the node that keeps room for it by the
// table, or "". It does not count if it has refused for more than room.
func whyRoomComes(w *world.World, left bidding.UnplacedSlot, keeper api.NodeID) *reason.Reason {
	for _, r := range left.Refusals {
		switch code := r.Refusal.Code; {
		case code == bidding.CodePreparing:
			return reason.New(reason.RoomAfterFetch, w.NameOf(r.Node), r.Refusal.Reason)
		case r.Node == keeper && code != bidding.CodeNoRoom && code != bidding.CodeRoomKept:
			keeper = ""
		}
	}
	if keeper == "" || !w.Node(keeper).CanRead(api.FormatFive) { // earlier releases keep no room
		return nil
	}
	return reason.New(reason.RoomIsKept, w.NameOf(keeper), int(capacity.ReserveFor.Minutes()))
}
