package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Pending is what the coordinator of a job tells other nodes about a slot that no node has, or that stays on its node
// because no other takes it.
type Pending struct {
	Why       string `json:"why"`             // why the slot is unserved, or stays
	AuctionID string `json:"sheet"`           // the id of the auction in which no node took the slot
	Epoch     uint64 `json:"epoch,omitempty"` // the epoch of the attempt that stays; 0 if the slot is unserved
	Soon      string `json:"soon,omitempty"`  // in place of Why: what is being done before the attempt is replaced
	// Code is the code of Soon, or of Why if the slot is unserved. Releases up to 0.3.0 send none.
	Code api.ReasonCode `json:"code,omitempty"`
	// Stale says that the slot waits since the view of the coordinator is not current.
	Stale bool `json:"stale,omitempty"`
}

// Sentence returns p as a sentence about the named task, for the reason of its job, or "" if p has no Why.
func (p Pending) Sentence(task string) string {
	switch {
	case p.Why == "":
		return ""
	case p.Epoch != 0:
		return task + " " + p.Why
	}
	return task + ": " + p.Why
}

// maxPending is the most slots that a coordinator reports in one response.
const maxPending = 1000

// PendingOf returns what this node, as the coordinator of that incarnation of a job, knows of the slots that are unserved
// or stay where they should not, by slot number.
func PendingOf(w *world.World, job string, incarnation int64) map[int]Pending {
	out := map[int]Pending{}
	j := w.Index.Jobs[job]
	if j == nil || j.Incarnation() != incarnation {
		return out
	}

	for i := range w.Wanted(j) {
		k := j.Slot(i)
		m := w.Memory[k]
		if m == nil || len(out) >= maxPending {
			continue
		}

		stale := w.WhySlotStale(j, k) != nil
		if m.Vacancy != nil && (m.Vacancy.AuctionID != "" || m.Vacancy.Why != "" || stale) {
			why := WhyWaits(w, j, k)
			out[i] = Pending{Why: why.String(), Code: why.Kind().Public(), AuctionID: m.Vacancy.AuctionID, Stale: stale}
		} else if m.Stay == (world.Stay{}) {
			continue
		} else if why := whyStays(w, j, k); why != nil {
			out[i] = Pending{Why: why.String(), Epoch: w.Slots(k).Epoch()}
		} else if soon := whyReplacedSoon(w, j, k); soon != nil {
			out[i] = Pending{Soon: soon.String(), Code: soon.Kind().Public(), Epoch: w.Slots(k).Epoch()}
		}
	}
	return out
}

// PendingReason returns the reason to show for a job: what its coordinator says of the pending slot with the lowest number, or
// "".
func PendingReason(job string, pending map[int]Pending) string {
	first := -1
	for slot := range pending {
		if first < 0 || slot < first {
			first = slot
		}
	}
	if first < 0 {
		return ""
	}
	return pending[first].Sentence(api.TaskID{Job: job, Index: first}.Slot())
}
