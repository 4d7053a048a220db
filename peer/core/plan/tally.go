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

// A tally sorts the wanted slots of one job by what this node should do about them.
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

// tallyOf examines the wanted slots of j, for which this node has the rank r.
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
				t.inMotion++ // it makes room for the next attempt
			}
		case world.Served:
			tallyServed(w, &t, j, a, r)
		}
	}

	if j.Lifecycle().Global {
		failed = withoutLoneNode(failed)
	}
	t.broken += len(failed)
	t.failed = slices.DeleteFunc(failed, func(a *record.Assignment) bool { return a.Replaces == "" || a.OnRebalanceTrial() })
	return t
}

// tallyUnserved adds the unserved slot k to the tally t, if it is time to auction it or to ask the higher ranks about it.
func tallyUnserved(w *world.World, t *tally, j *record.Job, k record.SlotKey, r *rank) {
	a, v := w.Slots(k), w.VacancyOf(k)
	if v == nil || w.Now.Before(auctionAt(w, j, a, v)) {
		return
	}
	if w.WhyNoSecret(j) != nil || policy.Replicas(w).WhyNoReplica(j, k) != nil || w.AbsentHolders(j, k) != nil {
		return // no node could start the task
	}
	if w.WhySlotStale(j, k) != nil || policy.Anonymous(w).AwaitsMove(j, k) {
		return
	}

	higher := r.higher()
	lost := a != nil && a.State.Live()
	switch {
	case len(higher) == 0, stepsIn(w, v, higher), lost && higherRanksAreNew(w, higher):
		t.open = append(t.open, k.Slot)
	case w.Now.Sub(v.Since) >= v.Patience+queueTime(len(higher)) && !w.Now.Before(v.AskAt):
		t.ask = append(t.ask, k.Slot)
	}
}

// tallyServed adds the served slot whose record is a to the tally t.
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

	if isInMotion(w, j, a) {
		t.inMotion++
	} else if j.Lifecycle().AtMostOnce || policy.Anonymous(w).AwaitsMove(j.ForSlot(a.Key.Slot), a.Key) {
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

// isInMotion reports whether the task of the attempt a is starting, or its owner has been asked to release it.
func isInMotion(w *world.World, j *record.Job, a *record.Assignment) bool {
	asked := w.MemoryOf(a.Key).Release
	starting := a.State != api.Running && !a.RestartPending() && w.WhyDriverLost(j, a) == nil
	releasing := asked.Epoch == a.Epoch() && w.Now.Before(asked.Until)
	return starting || releasing
}

// isSpareDue reports whether this node should now auction a spare for the attempt a.
func isSpareDue(w *world.World, j *record.Job, a *record.Assignment, r *rank) bool {
	return w.NeedsSpare(j, a) && startsSpares(w, r.higher()) && !w.Now.Before(w.MemoryOf(a.Key).SpareAt)
}

// withoutLoneNode filters the failed attempts of a global job: if exactly one of them never started, it is left out. Its
// node may be broken and no other node can take the slot, so it must not hold up the update of the others.
func withoutLoneNode(failed []*record.Assignment) []*record.Assignment {
	started := slices.DeleteFunc(slices.Clone(failed), func(a *record.Assignment) bool { return a.StartedAt.IsZero() })
	if len(failed)-len(started) == 1 {
		return started
	}
	return failed
}

// auctionAt returns the earliest time at which the unserved slot with the record a, which may be nil, and the vacancy v may
// be auctioned. The pause grows with the attempts that failed in a row, and with the auctions in which no node took the
// slot.
func auctionAt(w *world.World, j *record.Job, a *record.Assignment, v *world.Vacancy) time.Time {
	at := v.RetryAt
	if v.HeardAt.After(at) {
		at = v.HeardAt
	}
	if a != nil && a.State == api.Failed && a.Failures > 0 && !changedSince(w, j, a) {
		if t := w.Changed(a.Key).Add(bidding.Backoff(a.Failures, 0.5)); t.After(at) {
			at = t
		}
	}
	return at
}

// changedSince reports whether j was written after the attempt a ended. Whoever did that may have removed the cause of
// a failure, and should not have to wait for minutes to learn whether that helped. A write in the future does not
// count, or a wrong clock would end all pauses.
func changedSince(w *world.World, j *record.Job, a *record.Assignment) bool {
	return !a.IsCurrent(j) || j.UpdatedAt.After(w.Changed(a.Key)) && !j.UpdatedAt.After(w.Now)
}
