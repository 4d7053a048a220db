package plan

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const PatienceMin = 5 * time.Second // how long a slot is left to a silent coordinator, at least

const PatienceVar = 5 * time.Second // and up to so much longer, at random

const slowest = 2 * PatienceMin // how long higher ranks that are connected are asked before this node takes over

// Plan says what this node should do about the slots of all jobs. As the coordinator of a job
// it auctions the slots that are unserved or have to move; as any other node it asks about
// slots that nobody has served for too long.
//
// The plan only looks at how things are, not at what made them so: called again in the same
// world, it says the same. First placement, repair, drain and update are one rule: whatever is
// not as wanted is auctioned.
func Plan(w *world.World) []action.Action {
	var out []action.Action
	for _, j := range w.Jobs {
		if j.Stopped || j.Spec.Replicas == 0 || w.Auctions[j.Spec.Name] {
			continue
		}
		if inherits(w, j) {
			out = append(out, action.BecomeAwarder{Job: j.Spec.Name, Incarnation: j.Incarnation()})
			continue
		}
		r := &rank{w: w, j: j}
		if todo := planJob(w, j, r); len(todo) > 0 && r.plans() {
			out = append(out, todo...)
		}
	}
	return out
}

// A tally says what the slots of a job need.
type tally struct {
	open   []int // to be placed
	ask    []int // to ask higher ranks about
	move   []int // to be moved
	update []int // to be replaced, since the job has changed

	wanted   int                  // all slots
	moving   *reason.Reason       // why slots are to be moved
	inMotion int                  // slots that change already
	broken   int                  // slots whose tasks fail in the present form
	unproven int                  // slots whose tasks run in the present form, and have yet to show that it works
	failed   []*record.Assignment // tasks that have failed, and were never good in the present form
}

// planJob plans for one job, in which this node has the rank r.
func planJob(w *world.World, j *record.Job, r *rank) []action.Action {
	t := tallyOf(w, j, r)
	if back := rollBack(w, j, t); back != nil && len(r.higher()) == 0 {
		return []action.Action{*back}
	}
	var out []action.Action
	auction := func(slots []int, why string, move bool) {
		out = append(out, action.Auction{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: slots, Reason: why, Move: move})
	}
	open, move, update := auctionedTogether(w, j, t.open), auctionedTogether(w, j, t.move), auctionedTogether(w, j, t.update)
	room := j.Spec.MaxParallel - t.inMotion
	if len(open) > 0 {
		auction(open, whyOpen(w, j, open), false)
	} else if due := dueMoves(w, j, move, room); len(due) > 0 {
		auction(due, t.moving.String(), true)
	} else if due := dueMoves(w, j, update, room-max(0, t.broken-j.Spec.MayFail(t.wanted))-t.unproven); len(due) > 0 && !j.Spec.Update.Paused && w.WhyNoSecret(j) == nil {
		auction(due, "the job has changed", true)
	}
	if len(t.ask) > 0 {
		out = append(out, action.AskHigher{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: t.ask, Higher: r.higher()})
	}
	return out
}

// tallyOf looks at the slots of a job.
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
			v := w.VacancyOf(k)
			if v == nil || w.Now.Before(due(w, j, a, v)) || w.WhyNoSecret(j) != nil || w.WhyNoReplica(j, k) != nil || w.DataAway(j, k) != nil {
				continue
			}
			if higher := r.higher(); len(higher) == 0 || stepsIn(w, v, higher) || a != nil && a.State.Live() && standsIn(w, higher) {
				t.open = append(t.open, i)
			} else if w.Now.Sub(v.Since) >= v.Patience && !w.Now.Before(v.AskAt) {
				t.ask = append(t.ask, i)
			}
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
	t.failed = slices.DeleteFunc(failed, func(a *record.Assignment) bool { return a.Replaces == "" })
	return t
}

// withoutLoneNode leaves out the failed task of a global job that never came to run, if it is the only such
// one. Its node may be broken, and no other node can take it: that must not hold up the others.
func withoutLoneNode(failed []*record.Assignment) []*record.Assignment {
	started := slices.DeleteFunc(slices.Clone(failed), func(a *record.Assignment) bool { return a.StartedAt.IsZero() })
	if len(failed)-len(started) == 1 {
		return started
	}
	return failed
}

// tallyServed adds a slot that is served to a tally.
func tallyServed(w *world.World, t *tally, j *record.Job, a *record.Assignment, r *rank) {
	pausing := a.RestartPending()
	if pausing && a.Hash == j.Hash {
		t.broken++
	}
	if a.Hash == j.Hash && a.Unproven() {
		t.unproven++
	}
	asked := w.MemoryOf(a.Key).Release
	if a.State != api.Running && !pausing && w.WhyDriverLost(j, a) == nil || asked.Epoch == a.Epoch() && w.Now.Before(asked.Until) {
		t.inMotion++
	} else if j.Lifecycle().AtMostOnce {
		return
	} else if a.Hash != j.Hash && !a.Unreadable {
		if moves(w, r.higher()) {
			t.update = append(t.update, a.Key.Slot)
		}
	} else if why := w.WhyMove(j, a); why != nil && moves(w, r.higher()) {
		t.move, t.moving = append(t.move, a.Key.Slot), why
	}
}

// stepsIn reports whether this node places a slot although others rank higher, since none of them
// says that it takes care of the slot. A higher rank that is connected may only be slow, and about
// to place the slot. If both did, a node that is late already would get twice the work, so it is
// asked for a while longer.
func stepsIn(w *world.World, v *world.Vacancy, higher []api.NodeID) bool {
	return v.StepIn && (w.Now.Sub(v.Silent) >= slowest || !slices.ContainsFunc(higher, func(id api.NodeID) bool { return !w.Node(id).Unsynced }))
}

// standsIn reports whether all nodes that rank higher are so new that they do not act yet. Then
// this node repairs at once what a death left unserved: if both act in the end, a task runs
// twice for a moment. Slots that never ran wait for the new nodes, since many may join while a
// job is placed.
func standsIn(w *world.World, higher []api.NodeID) bool {
	return len(higher) > 0 && !w.Node(w.Self).New && !slices.ContainsFunc(higher, func(id api.NodeID) bool { return !w.Node(id).New })
}

// moves reports whether this node moves slots that are served, but not as they should be. That is
// up to the coordinator, and since it need not hurry, nobody asks whether it does. But a
// coordinator that only gossip reaches is passed over, since its other links may be broken for
// good. If two nodes move a slot, there are two copies for a moment.
func moves(w *world.World, higher []api.NodeID) bool {
	return !slices.ContainsFunc(higher, func(id api.NodeID) bool { return !w.Node(id).GossipOnly })
}

// due returns when an unserved slot may be auctioned. The pause grows with the attempts that failed
// in a row, and with the auctions that found no taker.
func due(w *world.World, j *record.Job, a *record.Assignment, v *world.Vacancy) time.Time {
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
	return a.Hash != j.Hash || j.UpdatedAt.After(w.Changed(a.Key)) && !j.UpdatedAt.After(w.Now)
}

// dueMoves picks the slots to move, at most room of them. It passes over those whose last try found
// no taker a short while ago.
func dueMoves(w *world.World, j *record.Job, slots []int, room int) []int {
	var out []int
	for _, i := range slots {
		if len(out) >= room {
			break
		}
		if !w.Now.Before(w.MemoryOf(j.Slot(i)).MoveAt) {
			out = append(out, i)
		}
	}
	return out
}

// whyOpen sums up why slots are unserved.
func whyOpen(w *world.World, j *record.Job, slots []int) string {
	words := make([]string, len(slots))
	for n, i := range slots {
		words[n] = w.WhyUnserved(j, w.Slots(j.Slot(i))).String()
	}
	slices.Sort(words)
	return strings.Join(slices.Compact(words), "; ")
}
