package state

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/events"
)

// Limits of what a node remembers of slots beside the table, which has only the last attempt of
// each. It is in memory only, and each node has its own.
const (
	attemptsKept = 8      // of one slot
	storiesKept  = 10_000 // slots
)

// story is what this node has seen of a slot beside its record.
type story struct {
	attempts []api.Attempt // before the last one, oldest first
	open     *events.Open  // the last event while no node serves the slot; else nil
	lost     *loss         // set when the slot was lost with its node, until it runs again
}

// loss is a slot that was lost with its node.
type loss struct {
	epoch uint64
	since time.Time // when the node was declared dead
}

// story returns the story of a slot, or adds one. If there are too many, it drops another. Lock
// held.
func (p *State) story(k record.SlotKey) *story {
	s := p.told.slots[k]
	if s != nil {
		return s
	}
	for other, s := range p.told.slots {
		if len(p.told.slots) < storiesKept {
			break
		}
		if s.open == nil {
			delete(p.told.slots, other)
		}
	}
	s = &story{}
	p.told.slots[k] = s
	return s
}

// supersede remembers an attempt that another one has followed. Lock held.
func (p *State) supersede(old, next *record.Assignment, now time.Time) {
	if old == nil || !old.Accepted() || old.Ran() == next.Ran() && old.Owner() == next.Owner() {
		return
	}
	a := attemptOf(old)
	if a.Ended == "" {
		until := now
		if since := p.Core.GoneSince(old.Owner()); !since.IsZero() {
			a.Ended, until = "lost", since
		} else if strings.HasPrefix(next.AuctionReason, p.NameOf(old.Owner())+" failed") {
			a.Ended = "lost" // as the auctioneer says; this node has yet to see it
		} else {
			a.Ended = "moved"
		}
		if until.Before(a.From) { // clocks differ
			until = a.From
		}
		a.Until = record.TimeOrNil(until)
	}
	s := p.story(old.Key)
	s.attempts = append(s.attempts, a)
	s.attempts = s.attempts[max(0, len(s.attempts)-attemptsKept):]
}

// attemptOf returns what a record says about its attempt.
func attemptOf(a *record.Assignment) api.Attempt {
	out := api.Attempt{
		Attempt: events.AttemptOf(a), Epoch: a.Ran(), Node: a.Owner(), From: a.AcceptedAt.UTC(), Because: a.AuctionReason, Reason: a.Reason, Auction: a.Auction,
	}
	if a.State.Final() {
		out.Ended, out.Until = string(a.State), record.TimeOrNil(a.FinishedAt)
	}
	return out
}

// EarlierAttempts returns what this node remembers of the attempts before the last one. Lock held.
func (p *State) EarlierAttempts(k record.SlotKey) []api.Attempt {
	if s := p.told.slots[k]; s != nil {
		return s.attempts
	}
	return nil
}

// Attempts returns the history of a slot, its last attempt included. Lock held.
func (p *State) Attempts(w *world.World, k record.SlotKey, lost bool) []api.Attempt {
	out := append([]api.Attempt{}, p.EarlierAttempts(k)...)
	if a := w.Slots(k); a != nil {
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

// TimeRepairs begins to time the repair of slots that are auctioned because their owner is dead.
// Lock held.
func (p *State) TimeRepairs(w *world.World, a action.Auction) {
	for _, i := range a.Slots {
		k := record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: i}
		old := w.Slots(k)
		if old == nil || old.State.Final() {
			continue
		}
		n := w.Node(old.Owner())
		if n.Alive || n.Left {
			continue
		}
		if s := p.story(k); s.lost == nil {
			s.lost = &loss{epoch: old.Epoch(), since: n.AbsentSince}
		}
		if broke, ok := p.broke[n.ID]; ok && !broke.After(n.AbsentSince) {
			p.Metrics.Detect.Observe(n.AbsentSince.Sub(broke).Seconds())
			delete(p.broke, n.ID) // once for each death
		}
	}
}

// repaired ends the timing of a repair when the slot runs. Lock held.
func (p *State) repaired(a *record.Assignment, now time.Time) {
	s := p.told.slots[a.Key]
	if s == nil || s.lost == nil || a.Epoch() <= s.lost.epoch || !a.State.Final() && a.State != api.Running {
		return
	}
	if a.State == api.Running {
		p.Metrics.Repair.Observe(now.Sub(s.lost.since).Seconds())
	}
	s.lost = nil
}
