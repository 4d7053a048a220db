package plan

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// tally groups the desired slots of one job by the action that they need from this node.
type tally struct {
	unserved  []int // unserved slots that this node should place now
	toQuery   []int // unserved slots to ask the higher ranks about
	spare     []int // slots on silent or stopped hosts, whose spares this node should start
	lastGood  []int // slots whose spares this node should start in the job's previous version
	rebalance []int // served slots that a user or the mover has asked to move

	replace []replacement // the running tasks that have to leave their nodes or be updated

	desired       int                  // how many slots the job wants
	failing       int                  // how many tasks of the current version have failed or wait for a restart
	failedUpdates []*record.Assignment // the failed attempts of the current version that were to replace a good task
}

// tallyOf groups the job's tasks by the action that they need from this node. It also counts the tasks that hold back a
// rolling update.
func tallyOf(w *world.World, job *record.Job) tally {
	var slots tally
	var failed []*record.Assignment
	for slot := range w.DesiredSlots(job) {
		slots.desired++
		key := job.Slot(slot)
		task := w.AssignmentOf(key)

		condition := w.Condition(job, key)
		if w.NeedsLastGood(job, task) && isSpareDue(w, job, key) {
			slots.lastGood = append(slots.lastGood, slot)
		} else if condition != world.Unserved && w.NeedsSpare(job, task) && isSpareDue(w, job, key) {
			slots.spare = append(slots.spare, slot)
		}

		switch condition {
		case world.Unserved:
			currentVersionFailed := task != nil && task.State == api.Failed && task.Hash == job.Hash
			if currentVersionFailed {
				failed = append(failed, task)
			}
			tallyUnserved(w, &slots, job, key)
		case world.Served:
			tallyServed(w, &slots, job, task)
			if attempt := failedPull(w, job, task); attempt != nil {
				slots.failedUpdates = append(slots.failedUpdates, attempt)
			}
		case world.WillNotRun:
			if isFinalFailedUpdate(job, task) {
				failed = append(failed, task)
			}
		}
	}

	// One broken node must not block the update of a global job.
	if job.Lifecycle().Global {
		failed = withoutLoneNode(failed)
	}
	slots.failing += len(failed)
	slots.failedUpdates = append(slots.failedUpdates, onlyUpdates(failed)...)
	return slots
}

// onlyUpdates removes first attempts and moves from the list, in place. Only failed updates cause a rollback.
func onlyUpdates(attempts []*record.Assignment) []*record.Assignment {
	return slices.DeleteFunc(attempts, func(task *record.Assignment) bool {
		return task.ReplacedHash == "" || task.OnRebalanceTrial()
	})
}

// tallyUnserved decides what this node does about a task that has no node, and adds the task to the matching list. This
// node places the task itself, waits, or asks the nodes that are ahead of it in line to schedule the job.
func tallyUnserved(w *world.World, slots *tally, job *record.Job, key record.SlotKey) {
	vacancy := w.VacancyOf(key)
	if vacancy == nil {
		return
	}
	version := job.VersionForSlot(key.Slot)
	task := w.AssignmentOf(key)
	backoffEnd := earliestAuctionTime(w, version, task, vacancy)
	if w.Now.Before(backoffEnd) || isPlacementBlocked(w, version, key) {
		return
	}

	rank := w.OwnRank(job)
	if shouldAuction(w, task, vacancy, rank) || skipsSilentRanks(w, version, task, rank) {
		slots.unserved = append(slots.unserved, key.Slot)
		return
	}

	// Give the higher-ranked nodes time to place the slot before asking them.
	if isTurnToAsk(w, vacancy, rank) {
		slots.toQuery = append(slots.toQuery, key.Slot)
	}
}

// isPlacementBlocked reports whether something prevents this node from finding a node for the task now.
func isPlacementBlocked(w *world.World, job *record.Job, key record.SlotKey) bool {
	if w.WhyNoSecret(job) != nil {
		return true // a secret is missing
	}
	if policy.Copies(w).WhyNoCopy(job, key) != nil {
		return true // no live node has the volume copy that the task reads
	}
	if w.AbsentHolders(job, key) != nil {
		return true // the nodes with the task's data are unavailable
	}
	if w.AwaitsDataVerdict(job, w.AssignmentOf(key)) {
		return true // a rollback may follow
	}
	if w.WhySlotStale(job, key) != nil {
		return true // this node's view may be out of date
	}
	if w.WhyNoTakeover(job, key) != nil {
		return true // nodes out of reach may have placed the task
	}

	// Anonymous volumes move before their task does.
	return policy.Anonymous(w).AwaitsMove(job, key)
}

// shouldAuction reports whether this node should place an unserved slot, instead of leaving it to the higher-ranked
// nodes. The slot's last attempt may be nil.
func shouldAuction(w *world.World, task *record.Assignment, vacancy *world.Vacancy, rank *world.OwnRank) bool {
	isCoordinator := !rank.HasHigher(1)
	if isCoordinator || shouldStepIn(w, vacancy, rank) {
		return true
	}

	// If an unserved slot is recorded as live, its node has failed.
	ownerLost := task != nil && task.State.Live()
	return ownerLost && higherRanksAreNew(w, rank)
}

// tallyServed adds a starting or running task to the tally. It counts the task if it holds back a rolling update, and
// lists it if it needs a replacement.
func tallyServed(w *world.World, slots *tally, job *record.Job, task *record.Assignment) {
	if task.RestartPending() && task.Hash == job.Hash {
		slots.failing++
	}
	if isStartingOrMoving(w, job, task) {
		return
	}

	// Each case calls mayMove last, because ranking the nodes is costly.
	if r := replacementOf(w, job, task); r.cause != 0 {
		if mayMove(w, w.OwnRank(job)) {
			slots.replace = append(slots.replace, r)
		}
		return
	}

	// A rebalance request applies to one attempt (epoch) of the task, and expires.
	request := w.SlotMemoryOf(task.Key).Rebalancing
	rebalanceRequested := request.Epoch == task.Epoch() && w.Now.Before(request.Until)
	if rebalanceRequested && mayMove(w, w.OwnRank(job)) {
		slots.rebalance = append(slots.rebalance, task.Key.Slot)
	}
}

// isSpareDue reports whether this node should now auction the spare that a slot needs.
func isSpareDue(w *world.World, job *record.Job, key record.SlotKey) bool {
	return startsSpares(w, w.OwnRank(job)) && !w.Now.Before(w.SlotMemoryOf(key).SpareRetryAt)
}

// withoutLoneNode filters the failed attempts of a global job. If exactly one attempt never started, it is dropped. Its
// node may be broken, and no other node can take the slot, so the failure must not block the update on the other nodes.
func withoutLoneNode(failed []*record.Assignment) []*record.Assignment {
	started := slices.DeleteFunc(slices.Clone(failed), func(task *record.Assignment) bool { return task.StartedAt.IsZero() })
	if len(failed)-len(started) == 1 {
		return started
	}
	return failed
}

// earliestAuctionTime returns when this node may next try to find a node for a task. The backoff grows with consecutive
// task failures, and with auctions that found no node. The task is nil if it was never placed.
func earliestAuctionTime(w *world.World, job *record.Job, task *record.Assignment, vacancy *world.Vacancy) time.Time {
	// Another node may have the slot. Its record has until AwaitRecordUntil to arrive.
	earliest := laterOf(vacancy.RetryAt, vacancy.AwaitRecordUntil)

	failed := task != nil && task.State == api.Failed && task.Failures > 0
	if !failed || changedSince(w, job, task) || w.ReturnHolder(job, task) != nil {
		return earliest
	}

	const fixedJitter = 0.5
	backoff := bidding.Backoff(task.Failures, fixedJitter)
	failedAt := w.SlotChangedAt(task.Key)
	return laterOf(earliest, failedAt.Add(backoff))
}

func laterOf(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// changedSince reports whether the job was modified after the attempt ended. The change may have fixed the failure, so
// the user should not have to wait out the backoff.
func changedSince(w *world.World, job *record.Job, task *record.Assignment) bool {
	if !task.IsUpToDate(job) {
		return true
	}
	if job.UpdatedAt.After(w.Now) {
		return false // a wrong clock must not disable the backoff
	}
	return job.UpdatedAt.After(w.SlotChangedAt(task.Key))
}
