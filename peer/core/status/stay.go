package status

import (
	"cmp"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// shouldGo reports whether a copy runs and is to be moved or replaced.
func shouldGo(w *world.World, j *record.Job, a *record.Assignment) bool {
	return a != nil && a.State == api.Running && (a.Hash != j.Hash || w.WhyMove(j, a) != nil)
}

// whyStays says why a copy that should be moved or replaced still is where it is, as far as this
// node has tried, or nil.
func whyStays(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	a, s := w.Slots(k), w.MemoryOf(k).Stay
	if j.Lifecycle().AtMostOnce && w.Wants(j, k.Slot) && shouldGo(w, j, a) {
		return reason.New(reason.StaysOnce)
	}
	if a != nil && a.State.Live() && w.Wants(j, k.Slot) && a.Hash == j.Hash {
		if why := cmp.Or(whyDataStays(w, j, a), whyMisplacedStays(w, j, a)); why != nil {
			return why
		}
	}
	if j.Spec.Update.Paused && a != nil && a.State.Live() && w.Wants(j, k.Slot) && a.Hash != j.Hash {
		return reason.New(reason.UpdatePaused, j.Spec.Name)
	}
	if why := w.WhyNoSecret(j); why != nil && a != nil && a.State.Live() && j.Wants(k.Slot) && a.Hash != j.Hash {
		return reason.New(reason.NotReplaced, why)
	}
	if s.Why == "" || !isStill(w, j, a, s) {
		return nil
	}
	if a.Hash != j.Hash {
		return reason.New(reason.CannotReplace, s.Why)
	}
	return reason.New(reason.CannotMove, s.Why)
}

// whyReplacedSoon says what is done before a copy is replaced or moved, if a node is doing it,
// or nil.
func whyReplacedSoon(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if s := w.MemoryOf(k).Stay; s.Soon != "" && isStill(w, j, w.Slots(k), s) {
		return reason.New(reason.ReplacedSoon, s.Soon)
	}
	return nil
}

// isStill reports whether s still holds: neither the copy nor the job has changed since.
func isStill(w *world.World, j *record.Job, a *record.Assignment, s world.Stay) bool {
	return shouldGo(w, j, a) && w.Wants(j, a.Key.Slot) && a.Epoch() == s.Epoch && j.Hash == s.Hash
}

// maxPending bounds the slots that one answer of a coordinator is about.
const maxPending = 1000

// Pending is what a coordinator says of a slot that no node has, or that stays on its node because
// no other takes it.
type Pending struct {
	Why       string `json:"why"`
	AuctionID string `json:"sheet"`           // id of the auction that found no taker
	Epoch     uint64 `json:"epoch,omitempty"` // of the copy that stays
	Soon      string `json:"soon,omitempty"`  // in place of Why: what is done before the copy goes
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

// PendingOf returns what this node, as coordinator, knows of slots of a job that are unserved, or
// that stay where they should not.
func PendingOf(w *world.World, job string, life int64) map[int]Pending {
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
			out[i] = Pending{Why: WhyWaits(w, j, k).String(), AuctionID: m.Vacancy.AuctionID}
		} else if m.Stay == (world.Stay{}) {
			continue
		} else if why := whyStays(w, j, k); why != nil {
			out[i] = Pending{Why: why.String(), Epoch: w.Slots(k).Epoch()}
		} else if soon := whyReplacedSoon(w, j, k); soon != nil {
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
