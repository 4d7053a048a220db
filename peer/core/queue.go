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

// This file applies [capacity.Queue] on each tick. The queue gives some waiting tasks a seat: capacity set aside for them on one node.
// Tasks that get a seat are retried immediately, tasks that leave their seat unused are skipped, and auctions run in queue order.
// kept.go applies the queue to bids.

const (
	// firstSkip is how long the queue skips a task that has left free capacity unused. The period quadruples with each skip, at most
	// maxSkipGrowth times, so that tasks that cannot start do not take turns blocking the queue.
	firstSkip     = time.Minute
	maxSkipGrowth = 4

	// A probe is a timed retry of batch work that has no seat. It can succeed only if the table is wrong, so probes are limited to a
	// burst of probeBurst and then one per probeEvery. Other retries are postponed by up to probeDelay.
	probeBurst = 16
	probeEvery = 5 * time.Second
	probeDelay = time.Minute
)

// waiting is the auctioneer's state about tasks that are waiting for a node.
type waiting struct {
	jobs     []string         // the jobs that had unserved slots at the last tick, sorted
	queue    *capacity.Queue  // of the last tick; nil before the first
	seated   []record.SlotKey // the slots that had a seat at the last tick
	probesAt time.Time        // when the rate limiter for probes is fully replenished
}

// mayProbe rate-limits auctions for jobs for which the queue shows no capacity. It reports whether one more may run now, and counts it
// if so.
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

// noteQueue builds and returns this tick's queue of waiting tasks. It updates each vacant slot according to its seat, the capacity that
// the queue has set aside for it on a node.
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

	previouslySeated := au.waiting.seated
	au.waiting.seated = nil
	hasSeat := map[record.SlotKey]bool{}
	for _, waiter := range q.Waiters {
		if waiter.Seat.Node != "" && w.VacancyOf(waiter.Key) != nil {
			hasSeat[waiter.Key] = true
			au.waiting.seated = append(au.waiting.seated, waiter.Key)
			noteSeat(au.memoryOf(waiter.Key).Vacancy, waiter, w)
		}
	}

	// Reset the slots that have lost their seat.
	for _, k := range previouslySeated {
		if !hasSeat[k] && w.VacancyOf(k) != nil {
			v := au.memoryOf(k).Vacancy
			v.ReadyOn = ""
			v.UnusedSince = time.Time{}
		}
	}
	return q
}

// noteSeat updates the retry state of a waiting task that has a seat, meaning capacity set aside for it on a node. If the capacity has
// just become available, the task's backoff is cleared. If the task leaves it unused for too long, the queue skips the task for a
// while. Only the simulator sets the planted bugs.
func noteSeat(vacancy *world.Vacancy, waiter *capacity.Waiter, w *world.World) {
	now := w.Now
	if !waiter.Seat.Fits {
		vacancy.ReservedSince = cmp.Or(vacancy.ReservedSince, now)
	}

	// The table does not show containers that are still being stopped, but gossip does.
	isFree := waiter.Seat.Fits && waiter.Job.Spec.Resources.Fits(w.Node(waiter.Seat.Node).Free)
	switch {
	case !isFree:
		vacancy.UnusedSince = time.Time{}
	case vacancy.UnusedSince.IsZero():
		vacancy.UnusedSince = now
	case now.Sub(vacancy.UnusedSince).Abs() >= capacity.UnusedLimit && w.Bug != planted.SkipsNoWaiter:
		// Each skip lasts four times as long as the previous one.
		vacancy.SkippedUntil = now.Add(firstSkip << (2 * min(vacancy.Skips, maxSkipGrowth)))
		vacancy.Skips++
	}

	wasReadyOn := vacancy.ReadyOn
	vacancy.ReadyOn = ""
	if !waiter.Seat.Ready {
		return
	}

	vacancy.ReadyOn = waiter.Seat.Node
	if vacancy.ReadyOn == wasReadyOn || !vacancy.WaitsForRoom || w.Bug == planted.IgnoresFreedRoom {
		return
	}

	// The capacity is new, so earlier failed auctions no longer matter. A lower-ranked node gives the coordinator the usual time to use
	// it.
	vacancy.RetryAt = time.Time{}
	vacancy.Tries = 0
	if soon := now.Add(vacancy.Patience); vacancy.AskAt.After(soon) {
		vacancy.AskAt = soon
	}
}

// inQueueOrder sorts the auctions among the scheduler's actions into queue order, because a node runs only a few at once. For batch
// jobs that are merely waiting for their turn, it postpones queries to higher-ranked nodes and rate-limits auctions.
func (au *Auctioneer) inQueueOrder(w *world.World, q *capacity.Queue, actions []action.Action) []action.Action {
	// Only the simulator sets the planted bug.
	if w.Bug == planted.AuctionsByName {
		return actions
	}

	var auctions []action.Auction
	var result []action.Action
	for _, a := range actions {
		switch a := a.(type) {
		case action.Auction:
			auctions = append(auctions, a)
		case action.AskHigher:
			if !au.isBacklog(w, q, a.Job, a.Slots) {
				result = append(result, a)
				continue
			}
			au.putOff(a.Job, a.Slots, w.Now, func(v *world.Vacancy, until time.Time) { v.AskAt = until })
		default:
			result = append(result, a)
		}
	}

	slices.SortFunc(auctions, func(a, b action.Auction) int {
		return q.First(au.index.Jobs[a.Job]).Compare(q.First(au.index.Jobs[b.Job]))
	})

	for _, a := range auctions {
		if a.Move || !au.isBacklog(w, q, a.Job, a.Slots) || au.waiting.mayProbe(w.Now) {
			result = append(result, a)
			continue
		}

		why := whyQueued(w, q, a.Job).String()
		au.putOff(a.Job, a.Slots, w.Now, func(v *world.Vacancy, until time.Time) {
			v.RetryAt = until
			v.Why = why
		})
	}
	return result
}

// whyQueued explains why a job is waiting without an auction. If a node is reserving capacity for a task ahead in the queue, the reason
// names it, because users would otherwise see unexplained free capacity there.
func whyQueued(w *world.World, q *capacity.Queue, job string) *reason.Reason {
	for _, waiter := range q.Waiters {
		if waiter.Key.Job == job {
			break
		}
		if waiter.Seat.Node != "" && !waiter.Seat.Ready && waiter.Seat.Held.CPUs > 0 {
			return reason.New(reason.BehindReservation, w.NameOf(waiter.Seat.Node), waiter.Key)
		}
	}
	return reason.New(reason.InQueue)
}

// isBacklog reports whether the slots belong to a batch job that is only waiting for its turn in the queue.
func (au *Auctioneer) isBacklog(w *world.World, q *capacity.Queue, job string, slots []int) bool {
	j := au.index.Jobs[job]
	return q.Blocks(job) && capacity.ClassOf(&j.Spec) == capacity.ClassBatch && capacity.Queueing(w).LacksOnlyCapacity(j, j.Slot(slots[0]))
}

// putOff postpones a job's vacant slots until a random time within probeDelay. The callback stores that time in each vacancy. The wait
// ends early if the queue finds capacity for the slot.
func (au *Auctioneer) putOff(job string, slots []int, now time.Time, postpone func(v *world.Vacancy, until time.Time)) {
	until := now.Add(probeDelay/2 + time.Duration(au.cfg.Random()*float64(probeDelay/2)))
	for _, i := range slots {
		v := au.memoryOf(au.index.Jobs[job].Slot(i)).Vacancy
		v.WaitsForRoom = true
		postpone(v, until)
	}
}

// noteExpectedCapacity updates the reason shown for unplaced slots when a node is already freeing capacity for them, so that users know
// that they only have to wait.
func (au *Auctioneer) noteExpectedCapacity(j *record.Job, unplaced []bidding.UnplacedSlot, now time.Time) {
	if j == nil || j.Removed || len(unplaced) == 0 {
		return
	}

	w := au.view(now)
	keepers := reservingNodes(w, j, au.waiting.jobs)
	for _, slot := range unplaced {
		if j.Lifecycle().Global {
			slot = ownNodeRefusals(slot)
		}
		k := j.Slot(slot.Slot)
		if why := whyCapacityExpected(w, slot, keepers[slot.Slot]); why != nil && w.VacancyOf(k) != nil {
			v := au.memoryOf(k).Vacancy
			v.Why = why.String()
			v.RoomComes = true
		}
	}
}

// reservingNodes returns, by slot number, the nodes that are reserving capacity for the job while other tasks finish. The waiting jobs are
// all jobs with unserved slots. It returns nil for batch jobs without a raised priority, which are expected to wait.
func reservingNodes(w *world.World, j *record.Job, waitingJobs []string) map[int]api.NodeID {
	if capacity.ClassOf(&j.Spec) == capacity.ClassBatch && j.Spec.Priority <= 0 {
		return nil
	}

	keepers := map[int]api.NodeID{}
	for _, waiter := range capacity.Queueing(w).QueueForBid(waitingJobs, j.Spec.Name).Waiters {
		if waiter.Key.Job == j.Spec.Name && waiter.Seat.Node != "" &&
			(!waiter.Seat.Fits || capacity.Queueing(w).HasEndingTasks(waiter.Seat.Node, j)) {
			keepers[waiter.Key.Slot] = waiter.Seat.Node
		}
	}
	return keepers
}

// whyCapacityExpected returns a reason that names the node that is preparing to take an unplaced slot, or nil. That node is either pulling
// the image or reserving capacity. The keeper is the reserving node according to the table, or "". It is ignored if it refused the slot for
// a reason other than capacity.
func whyCapacityExpected(w *world.World, unplaced bidding.UnplacedSlot, keeper api.NodeID) *reason.Reason {
	for _, r := range unplaced.Refusals {
		switch code := r.Refusal.Code; {
		case code == bidding.CodePreparing:
			return reason.New(reason.CapacityAfterPull, w.NameOf(r.Node), r.Refusal.Reason)
		case r.Node == keeper && code != bidding.CodeNoRoom && code != bidding.CodeRoomKept:
			keeper = ""
		}
	}
	if keeper == "" || !w.Node(keeper).CanRead(api.FormatFive) { // older releases do not reserve capacity
		return nil
	}
	return reason.New(reason.CapacityBeingReserved, w.NameOf(keeper), int(capacity.ReserveFor.Minutes()))
}
