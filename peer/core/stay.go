package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// stayPause is the longest pause between two tries to move a slot, unless there is more room.
const stayPause = time.Minute

// stays notes that no node takes a slot that should move, and puts off the next try. If a node
// will take it after it has fetched the image, or after the old copy has stopped, the slot does
// not stay.
func (c *Core) stays(k record.SlotKey, m *world.Memory, left bidding.UnplacedSlot, now time.Time) {
	m.MoveAt = now.Add(bidding.Backoff(3, c.cfg.Random()))
	a, j := c.index.Slot(k), c.index.Jobs[k.Job]
	if a == nil || j == nil {
		return
	}
	if left.Refused(bidding.CodeAfterStop) {
		m.Release = world.ReleaseRequest{Epoch: a.Epoch(), Until: m.MoveAt}
	}
	s := world.Stay{Epoch: a.Epoch(), Hash: j.Hash}
	if i := slices.IndexFunc(left.Refusals, func(r bidding.NodeRefusal) bool { return r.Refusal.Code == bidding.CodePreparing }); i >= 0 {
		r := left.Refusals[i]
		m.MoveAt = now.Add(max(time.Duration(r.Refusal.After), time.Second))
		s.Soon = c.world(now).NameOf(r.Node) + " " + r.Refusal.Reason
		m.Stay = s
	} else if a.State.Live() && !left.Refused(bidding.CodeAfterStop) {
		s.Why, s.Tries = left.Why, 1
		if m.Stay.Epoch == s.Epoch && m.Stay.Hash == s.Hash {
			s.Tries += m.Stay.Tries
		}
		m.Stay, m.MoveAt = s, now.Add(min(stayPause, bidding.Backoff(2+s.Tries, c.cfg.Random())))
	}
}

// shouldGoOfWorld reports whether a copy runs and is to be moved or replaced.
func shouldGoOfWorld(w *world.World, j *record.Job, a *record.Assignment) bool {
	return a != nil && a.State == api.Running && (a.Hash != j.Hash || w.WhyMove(j, a) != nil)
}

// whyStaysOfWorld says why a copy that should be moved or replaced still is where it is, as far as this
// node has tried, or nil.
func whyStaysOfWorld(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	a, s := w.Slots(k), w.MemoryOf(k).Stay
	if j.Lifecycle().AtMostOnce && w.Wants(j, k.Slot) && shouldGoOfWorld(w, j, a) {
		return reason.New(reason.StaysOnce)
	}
	if a != nil && a.State.Live() && w.Wants(j, k.Slot) && a.Hash == j.Hash {
		if why := cmp.Or(whyDataStaysOfWorld(w, j, a), whyMisplacedStaysOfWorld(w, j, a)); why != nil {
			return why
		}
	}
	if j.Spec.Update.Paused && a != nil && a.State.Live() && w.Wants(j, k.Slot) && a.Hash != j.Hash {
		return reason.New(reason.UpdatePaused, j.Spec.Name)
	}
	if why := w.WhyNoSecret(j); why != nil && a != nil && a.State.Live() && j.Wants(k.Slot) && a.Hash != j.Hash {
		return reason.New(reason.NotReplaced, why)
	}
	if s.Why == "" || !isStillOfWorld(w, j, a, s) {
		return nil
	}
	if a.Hash != j.Hash {
		return reason.New(reason.CannotReplace, s.Why)
	}
	return reason.New(reason.CannotMove, s.Why)
}

// whyReplacedSoonOfWorld says what is done before a copy is replaced or moved, if a node is doing it,
// or nil.
func whyReplacedSoonOfWorld(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if s := w.MemoryOf(k).Stay; s.Soon != "" && isStillOfWorld(w, j, w.Slots(k), s) {
		return reason.New(reason.ReplacedSoon, s.Soon)
	}
	return nil
}

// isStillOfWorld reports whether s still holds: neither the copy nor the job has changed since.
func isStillOfWorld(w *world.World, j *record.Job, a *record.Assignment, s world.Stay) bool {
	return shouldGoOfWorld(w, j, a) && w.Wants(j, a.Key.Slot) && a.Epoch() == s.Epoch && j.Hash == s.Hash
}

// maxPending bounds the slots that one answer of a coordinator is about.
const maxPending = 1000

// Pending is what a coordinator says of a slot that no node has, or that stays on its node because
// no other takes it.
type Pending struct {
	Why   string `json:"why"`
	Sheet string `json:"sheet"`           // id of the auction that found no taker
	Epoch uint64 `json:"epoch,omitempty"` // of the copy that stays
	Soon  string `json:"soon,omitempty"`  // in place of Why: what is done before the copy goes
}

// Of returns what p says of a task, as the reason of its job.
func (p Pending) Of(task string) string {
	switch {
	case p.Why == "":
		return ""
	case p.Epoch != 0:
		return task + " " + p.Why
	}
	return task + ": " + p.Why
}

// PendingOfWorld returns what this node, as coordinator, knows of slots of a job that are unserved, or
// that stay where they should not.
func PendingOfWorld(w *world.World, job string, life int64) map[int]Pending {
	out := map[int]Pending{}
	j := w.Index.Jobs[job]
	if j == nil || j.Incarnation() != life {
		return out
	}
	for i := range w.Wanted(j) {
		k := j.Slot(i)
		m := w.Memory[k]
		if m == nil || len(out) >= maxPending {
			continue
		}
		if m.Vacancy != nil && m.Vacancy.AuctionID != "" {
			out[i] = Pending{Why: WhyWaitsOfWorld(w, j, k).String(), Sheet: m.Vacancy.AuctionID}
		} else if m.Stay == (world.Stay{}) {
			continue
		} else if why := whyStaysOfWorld(w, j, k); why != nil {
			out[i] = Pending{Why: why.String(), Epoch: w.Slots(k).Epoch()}
		} else if soon := whyReplacedSoonOfWorld(w, j, k); soon != nil {
			out[i] = Pending{Soon: soon.String(), Epoch: w.Slots(k).Epoch()}
		}
	}
	return out
}

// TaskReason returns the reason of a job, from what its coordinator says of its first slot.
func TaskReason(job string, pending map[int]Pending) string {
	first := -1
	for slot := range pending {
		if first < 0 || slot < first {
			first = slot
		}
	}
	if first < 0 {
		return ""
	}
	return pending[first].Of(api.TaskID{Job: job, Index: first}.Slot())
}
