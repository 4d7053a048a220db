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
	open      []int // unserved slots that this node should place now
	ask       []int // unserved slots to ask the higher ranks about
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

// tallyOf groups the job's desired slots by the action that they need from this node, and counts the tasks that hold back an update.
func tallyOf(w *world.World, j *record.Job, r *rank) tally {
	t := tally{}
	var failed []*record.Assignment
	for i := range w.Wanted(j) {
		t.wanted++
		k := j.Slot(i)
		a := w.Slots(k)
		switch w.Condition(j, k) {
		case world.Unserved:
			if a != nil && a.State == api.Failed && a.Hash == j.Hash {
				failed = append(failed, a)
			}
			tallyUnserved(w, &t, j.ForSlot(i), k, r)
		case world.Undecided:
			if a.State == api.Stopping {
				t.inMotion++ // the task is stopping so that the next attempt can start
			}
		case world.Served:
			tallyServed(w, &t, j, a, r)
		}
	}

	if j.Lifecycle().Global {
		failed = withoutLoneNode(failed)
	}
	t.broken += len(failed)

	// Only failed updates count toward a rollback. First attempts and rebalancing moves do not.
	t.failed = slices.DeleteFunc(failed, func(a *record.Assignment) bool { return a.Replaces == "" || a.OnRebalanceTrial() })
	return t
}

// tallyUnserved adds a slot without a live task to the tally, either to be auctioned by this node or to be raised with the
// higher-ranked nodes. It skips the slot while it is backing off or cannot be placed.
func tallyUnserved(w *world.World, t *tally, j *record.Job, k record.SlotKey, r *rank) {
	a, vacancy := w.Slots(k), w.VacancyOf(k)
	if vacancy == nil || w.Now.Before(auctionAt(w, j, a, vacancy)) {
		return
	}
	if w.WhyNoSecret(j) != nil || policy.Replicas(w).WhyNoReplica(j, k) != nil || w.AbsentHolders(j, k) != nil {
		return // no node could start the task
	}

	// Wait if this node's view may be stale, or if the slot's anonymous volumes have to move first.
	if w.WhySlotStale(j, k) != nil || policy.Anonymous(w).AwaitsMove(j, k) {
		return
	}

	higher := r.higher()
	ownerLost := a != nil && a.State.Live()
	switch {
	case len(higher) == 0, stepsIn(w, vacancy, higher), ownerLost && higherRanksAreNew(w, higher):
		t.open = append(t.open, k.Slot)
	case w.Now.Sub(vacancy.Since) >= vacancy.Patience+queueTime(len(higher)) && !w.Now.Before(vacancy.AskAt):
		t.ask = append(t.ask, k.Slot)
	}
}

// tallyServed adds a slot with a starting or running task to the tally. It counts the task against the job's update limits, and lists
// the slot if it needs a spare instance, an update, a move or rebalancing.
func tallyServed(w *world.World, t *tally, j *record.Job, a *record.Assignment, r *rank) {
	if isSpareDue(w, j, a, r) {
		t.spare = append(t.spare, a.Key.Slot)
	}

	if a.RestartPending() && a.Hash == j.Hash {
		t.broken++
	}
	if a.IsCurrent(j) && a.HoldsUpUpdate(j) {
		t.unproven++
	}

	if isStartingOrMoving(w, j, a) {
		t.inMotion++
	} else if j.Lifecycle().AtMostOnce || policy.Anonymous(w).AwaitsMove(j.ForSlot(a.Key.Slot), a.Key) {
		// The task must never be replaced, or not until its anonymous volumes have moved.
		return
	} else if !a.IsCurrent(j) && !a.Unreadable {
		if mayMove(w, r.higher()) {
			t.update = append(t.update, a.Key.Slot)
		}
	} else if why := w.WhyMove(j, a); why != nil && mayMove(w, r.higher()) {
		t.move, t.whyMove = append(t.move, a.Key.Slot), why
	} else if rb := w.MemoryOf(a.Key).Rebalancing; rb.Epoch == a.Epoch() && w.Now.Before(rb.Until) && mayMove(w, r.higher()) {
		t.rebalance = append(t.rebalance, a.Key.Slot)
	}
}

// isStartingOrMoving reports whether the assignment's task is starting, or its node has been asked to stop it for a move. Such tasks count
// against the job's MaxParallel.
func isStartingOrMoving(w *world.World, j *record.Job, a *record.Assignment) bool {
	request := w.MemoryOf(a.Key).Release
	starting := a.State != api.Running && !a.RestartPending() && w.WhyDriverLost(j, a) == nil
	releasing := request.Epoch == a.Epoch() && w.Now.Before(request.Until)
	return starting || releasing
}

// isSpareDue reports whether this node should now auction a spare instance because the assignment's node is unresponsive.
func isSpareDue(w *world.World, j *record.Job, a *record.Assignment, r *rank) bool {
	return w.NeedsSpare(j, a) && startsSpares(w, r.higher()) && !w.Now.Before(w.MemoryOf(a.Key).SpareAt)
}

// withoutLoneNode filters the failed attempts of a global job. If exactly one attempt never started, it is dropped. Its node may be
// broken, and no other node can take the slot, so the failure must not block the update on the other nodes.
func withoutLoneNode(failed []*record.Assignment) []*record.Assignment {
	started := slices.DeleteFunc(slices.Clone(failed), func(a *record.Assignment) bool { return a.StartedAt.IsZero() })
	if len(failed)-len(started) == 1 {
		return started
	}
	return failed
}

// auctionAt returns the earliest time at which an unserved slot may be auctioned. The backoff grows with consecutive task failures, and
// with auctions that found no node. The assignment may be nil.
func auctionAt(w *world.World, j *record.Job, a *record.Assignment, vacancy *world.Vacancy) time.Time {
	earliest := vacancy.RetryAt
	if vacancy.HeardAt.After(earliest) {
		// Another node may have the slot. Give its record time to arrive.
		earliest = vacancy.HeardAt
	}
	if a != nil && a.State == api.Failed && a.Failures > 0 && !changedSince(w, j, a) {
		if backoffEnd := w.Changed(a.Key).Add(bidding.Backoff(a.Failures, 0.5)); backoffEnd.After(earliest) {
			earliest = backoffEnd
		}
	}
	return earliest
}

// changedSince reports whether the job was modified after the attempt ended. The change may have fixed the failure, so the user should
// not have to wait out the backoff. Modification times in the future are ignored, or a wrong clock would disable backoff.
func changedSince(w *world.World, j *record.Job, a *record.Assignment) bool {
	return !a.IsCurrent(j) || j.UpdatedAt.After(w.Changed(a.Key)) && !j.UpdatedAt.After(w.Now)
}
