package events

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Limits of what a node remembers of slots beside the table, which has only the last attempt of
// each. It is in memory only, and each node has its own.
const (
	attemptsKept  = 8      // of one slot
	historiesKept = 10_000 // slots
	evictionTries = 8      // histories that are examined to make room for a new one
)

// slotHistory is what this node has seen of a slot beside its record.
type slotHistory struct {
	attempts []api.Attempt // before the last one, oldest first
	vacancy  *VacancyEvent // the last event about the slot while no node serves it; else nil
	lost     *loss         // set when the slot was lost with its node, until it runs again
}

// loss is what the tracker needs to time the repair of a slot that was lost with its node.
type loss struct {
	epoch uint64
	since time.Time // when the node was declared dead
}

// history returns the history of a slot, or adds an empty one. If there are too many, it drops some of slots which are not vacant.
// The search for those is bounded, because all slots may be vacant.
func (t *Tracker) history(k record.SlotKey) *slotHistory {
	s := t.slots[k]
	if s != nil {
		return s
	}

	tries := 0
	for other, s := range t.slots {
		if len(t.slots) < historiesKept || tries == evictionTries {
			break
		}
		tries++
		if s.vacancy == nil {
			delete(t.slots, other)
		}
	}

	s = &slotHistory{}
	t.slots[k] = s
	return s
}

// supersede adds the attempt of the record old to the history of its slot, if the record next has another attempt.
func (t *Tracker) supersede(old, next *record.Assignment, now time.Time) {
	if old == nil || !old.Accepted() {
		return
	}
	if old.RunEpoch() == next.RunEpoch() && old.Owner() == next.Owner() && old.Reruns() == next.Reruns() {
		return
	}

	a := attemptOf(old)
	if a.Ended == "" {
		until := now
		if since := t.cfg.Core.Peers.GoneSince(old.Owner()); !since.IsZero() {
			a.Ended, until = "lost", since
		} else {
			a.Ended = howSuperseded(old, next)
		}
		if until.Before(a.From) { // clocks differ
			until = a.From
		}
		a.Until = record.TimeOrNil(until)
	}
	s := t.history(old.Key)
	s.attempts = append(s.attempts, a)
	s.attempts = s.attempts[max(0, len(s.attempts)-attemptsKept):]
}

// howSuperseded returns how an attempt has ended that was still live in the last record that this node saw of it.
func howSuperseded(old, next *record.Assignment) string {
	switch {
	case next.AuctionKind.PresumesOwnerLost():
		return "lost" // a spare starts before the node is declared dead
	case next.Failures > old.Failures:
		return string(api.Failed)
	case next.Hash != old.Hash || next.Owner() == old.Owner():
		return "replaced"
	}
	return "moved"
}

// attemptOf returns what a record says about its attempt.
func attemptOf(a *record.Assignment) api.Attempt {
	out := api.Attempt{
		Attempt: AttemptOf(a), Epoch: a.RunEpoch(), Node: a.Owner(), From: a.AcceptedAt.UTC(),
		Because: a.AuctionReason, Reason: a.Reason, Auction: a.AuctionID,
	}
	if a.State.Final() {
		out.Ended, out.Until = string(a.State), record.TimeOrNil(a.FinishedAt)
	}
	if a.State == api.Stopped && a.NoRestart {
		out.Ended = string(api.Complete) // a service's task that has exited with code 0
	}
	return out
}

// EarlierAttempts returns what this node remembers of the attempts before the last one.
func (t *Tracker) EarlierAttempts(k record.SlotKey) []api.Attempt {
	if s := t.slots[k]; s != nil {
		return s.attempts
	}
	return nil
}

// Attempts returns all attempts at a slot that this node remembers, oldest first and the last one included. Lost says that the owner
// of the last one is dead.
func (t *Tracker) Attempts(w *world.World, k record.SlotKey, lost bool) []api.Attempt {
	out := append([]api.Attempt{}, t.EarlierAttempts(k)...)
	if a := w.AssignmentOf(k); a != nil {
		last := attemptOf(a)
		if last.Ended == "" && lost {
			last.Ended, last.Until = "lost", record.TimeOrNil(w.Node(a.Owner()).AbsentSince)
		}
		out = append(out, last)
	}
	for i := range out {
		out[i].NodeName = w.NameOf(out[i].Node)
	}
	return out
}

// TimeRepairs begins to time the repair of those slots of an auction whose owner is dead.
func (t *Tracker) TimeRepairs(w *world.World, a action.Auction) {
	for _, i := range a.Slots {
		k := record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: i}
		old := w.AssignmentOf(k)
		if old == nil || old.State.Final() {
			continue
		}
		n := w.Node(old.Owner())
		if n.Alive || n.Left {
			continue
		}
		if s := t.history(k); s.lost == nil {
			s.lost = &loss{epoch: old.Epoch(), since: n.AbsentSince}
		}
		if broke, ok := t.broke[n.ID]; ok && !broke.After(n.AbsentSince) {
			t.cfg.Detected(n.AbsentSince.Sub(broke))
			delete(t.broke, n.ID) // once for each death
		}
	}
}

// repaired ends the timing of a slot's repair when a later attempt runs, or has ended.
func (t *Tracker) repaired(a *record.Assignment, now time.Time) {
	s := t.slots[a.Key]
	underWay := !a.State.Final() && a.State != api.Running
	if s == nil || s.lost == nil || a.Epoch() <= s.lost.epoch || underWay {
		return
	}
	if a.State == api.Running {
		t.cfg.Repaired(now.Sub(s.lost.since))
	}
	s.lost = nil
}

// Disconnected notes when the last connection to a node broke. TimeRepairs measures from then until the node counted as dead.
func (t *Tracker) Disconnected(id api.NodeID, at time.Time) { t.broke[id] = at }
