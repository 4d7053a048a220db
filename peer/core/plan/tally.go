package plan

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// tally groups the desired slots of one job by the action that they need from this node.
type tally struct {
	unserved  []int // unserved slots that this node should place now
	toQuery   []int // unserved slots to ask the higher ranks about
	move      []int // served slots that have to leave their nodes
	update    []int // served slots that run an older version of the job
	spare     []int // served slots on silent nodes, whose spares this node should start
	rebalance []int // served slots that a user has asked to rebalance

	wanted   int                  // how many slots the job wants
	whyMove  *reason.Reason       // why the last slot in move has to move
	inMotion int                  // how many slots are starting or stopping already
	broken   int                  // how many tasks of the current version have failed or wait for a restart
	unproven int                  // how many tasks of the current version run, and have yet to prove themselves
	failed   []*record.Assignment // the failed attempts of the current version that were to replace a good task
}

// tallyOf groups the job's desired slots by the action that they need from this node, and counts the tasks that hold
// back an update.
func tallyOf(w *world.World, job *record.Job, ownRank *rank) tally {
	var slots tally
	var failed []*record.Assignment
	for slot := range w.Wanted(job) {
		slots.wanted++
		key := job.Slot(slot)
		attempt := w.AssignmentOf(key)

		switch w.Condition(job, key) {
		case world.Unserved:
			currentVersionFailed := attempt != nil && attempt.State == api.Failed && attempt.Hash == job.Hash
			if currentVersionFailed {
				failed = append(failed, attempt)
			}
			tallyUnserved(w, &slots, job.ForSlot(slot), key, ownRank)
		case world.Undecided:
			if attempt.State == api.Stopping {
				slots.inMotion++ // the task is stopping so that the next attempt can start
			}
		case world.Served:
			tallyServed(w, &slots, job, attempt, ownRank)
		}
	}

	// One broken node must not block the update of a global job.
	if job.Lifecycle().Global {
		failed = withoutLoneNode(failed)
	}
	slots.broken += len(failed)
	slots.failed = onlyUpdates(failed)
	return slots
}

// onlyUpdates removes first attempts and rebalancing moves from the list, in place. Only failed updates cause a rollback.
func onlyUpdates(attempts []*record.Assignment) []*record.Assignment {
	return slices.DeleteFunc(attempts, func(attempt *record.Assignment) bool {
		return attempt.ReplacedHash == "" || attempt.OnRebalanceTrial()
	})
}

// tallyUnserved adds a slot without a live task to the tally. This node either auctions the slot itself, or asks the
// higher-ranked nodes about it.
func tallyUnserved(w *world.World, slots *tally, job *record.Job, key record.SlotKey, ownRank *rank) {
	vacancy := w.VacancyOf(key)
	if vacancy == nil {
		return
	}
	attempt := w.AssignmentOf(key)
	backoffEnd := auctionAt(w, job, attempt, vacancy)
	if w.Now.Before(backoffEnd) || isPlacementBlocked(w, job, key) {
		return
	}

	higher := ownRank.higher()
	if shouldAuction(w, attempt, vacancy, higher) {
		slots.unserved = append(slots.unserved, key.Slot)
		return
	}

	// Give the higher-ranked nodes time to place the slot before asking them.
	timeout := vacancy.StepInDelay + queueTime(len(higher))
	if w.Now.Sub(vacancy.Since) < timeout || w.Now.Before(vacancy.AskAt) {
		return
	}
	slots.toQuery = append(slots.toQuery, key.Slot)
}

// isPlacementBlocked reports whether an unserved slot cannot be auctioned yet.
func isPlacementBlocked(w *world.World, job *record.Job, key record.SlotKey) bool {
	if w.WhyNoSecret(job) != nil {
		return true // a secret is missing
	}
	if policy.Replicas(w).WhyNoReplica(job, key) != nil {
		return true // no live node has the volume copy that the task reads
	}
	if w.AbsentHolders(job, key) != nil {
		return true // the nodes with the task's data are unavailable
	}
	if w.WhySlotStale(job, key) != nil {
		return true // this node's view may be out of date
	}

	// Anonymous volumes move before their task does.
	return policy.Anonymous(w).AwaitsMove(job, key)
}

// shouldAuction reports whether this node should place an unserved slot, instead of leaving it to the higher-ranked
// nodes. The slot's last attempt may be nil.
func shouldAuction(w *world.World, attempt *record.Assignment, vacancy *world.Vacancy, higher []api.NodeID) bool {
	isCoordinator := len(higher) == 0
	if isCoordinator || stepsIn(w, vacancy, higher) {
		return true
	}

	// If an unserved slot is recorded as live, its node has failed.
	ownerLost := attempt != nil && attempt.State.Live()
	return ownerLost && higherRanksAreNew(w, higher)
}

// tallyServed adds a slot with a starting or running task to the tally. It counts the task against the job's update
// limits, and lists the slot if it needs a spare instance, an update, a move or rebalancing.
func tallyServed(w *world.World, slots *tally, job *record.Job, attempt *record.Assignment, ownRank *rank) {
	key := attempt.Key
	if isSpareDue(w, job, attempt, ownRank) {
		slots.spare = append(slots.spare, key.Slot)
	}

	if attempt.RestartPending() && attempt.Hash == job.Hash {
		slots.broken++
	}
	if attempt.IsCurrent(job) && attempt.HoldsUpUpdate(job) {
		slots.unproven++
	}
	if isStartingOrMoving(w, job, attempt) {
		slots.inMotion++
		return
	}

	if job.Lifecycle().AtMostOnce {
		return // the task must never be replaced
	}
	if policy.Anonymous(w).AwaitsMove(job.ForSlot(key.Slot), key) {
		return // the task's anonymous volumes have to move first
	}
	tallyReplacement(w, slots, job, attempt, ownRank)
}

// tallyReplacement lists a served slot for an update, a move or rebalancing, in that order of precedence. The slot is
// listed only if this node is responsible for moving the job's tasks.
func tallyReplacement(w *world.World, slots *tally, job *record.Job, attempt *record.Assignment, ownRank *rank) {
	slot := attempt.Key.Slot

	// Each case calls mayMove last, because ranking the nodes is costly.
	outdated := !attempt.IsCurrent(job) && !attempt.Unreadable
	if outdated {
		if mayMove(w, ownRank.higher()) {
			slots.update = append(slots.update, slot)
		}
		return
	}

	if why := w.WhyMove(job, attempt); why != nil {
		if mayMove(w, ownRank.higher()) {
			slots.move = append(slots.move, slot)
			slots.whyMove = why
		}
		return
	}

	request := w.MemoryOf(attempt.Key).Rebalancing
	rebalanceRequested := request.Epoch == attempt.Epoch() && w.Now.Before(request.Until)
	if rebalanceRequested && mayMove(w, ownRank.higher()) {
		slots.rebalance = append(slots.rebalance, slot)
	}
}

// isStartingOrMoving reports whether the assignment's task is starting, or its node has been asked to stop it for a
// move. Such tasks count against the job's MaxParallel.
func isStartingOrMoving(w *world.World, job *record.Job, attempt *record.Assignment) bool {
	request := w.MemoryOf(attempt.Key).Release
	starting := attempt.State != api.Running && !attempt.RestartPending() && w.WhyDriverLost(job, attempt) == nil
	releasing := request.Epoch == attempt.Epoch() && w.Now.Before(request.Until)
	return starting || releasing
}

// isSpareDue reports whether this node should now auction a spare instance because the assignment's node is unresponsive.
func isSpareDue(w *world.World, job *record.Job, attempt *record.Assignment, r *rank) bool {
	return w.NeedsSpare(job, attempt) && startsSpares(w, r.higher()) && !w.Now.Before(w.MemoryOf(attempt.Key).SpareAt)
}

// withoutLoneNode filters the failed attempts of a global job. If exactly one attempt never started, it is dropped. Its
// node may be broken, and no other node can take the slot, so the failure must not block the update on the other nodes.
func withoutLoneNode(failed []*record.Assignment) []*record.Assignment {
	started := slices.DeleteFunc(slices.Clone(failed), func(attempt *record.Assignment) bool { return attempt.StartedAt.IsZero() })
	if len(failed)-len(started) == 1 {
		return started
	}
	return failed
}

// auctionAt returns the earliest time at which an unserved slot may be auctioned. The backoff grows with consecutive
// task failures, and with auctions that found no node. The assignment may be nil.
func auctionAt(w *world.World, job *record.Job, attempt *record.Assignment, vacancy *world.Vacancy) time.Time {
	// Another node may have the slot. Its record has until HeardAt to arrive.
	earliest := laterOf(vacancy.RetryAt, vacancy.AwaitRecordUntil)

	failed := attempt != nil && attempt.State == api.Failed && attempt.Failures > 0
	if !failed || changedSince(w, job, attempt) {
		return earliest
	}

	const fixedJitter = 0.5
	backoff := bidding.Backoff(attempt.Failures, fixedJitter)
	failedAt := w.Changed(attempt.Key)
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
func changedSince(w *world.World, job *record.Job, attempt *record.Assignment) bool {
	if !attempt.IsCurrent(job) {
		return true
	}
	if job.UpdatedAt.After(w.Now) {
		return false // a wrong clock must not disable the backoff
	}
	return job.UpdatedAt.After(w.Changed(attempt.Key))
}
