package bidding

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// FoundVolume describes a named volume that exists on an engine, but has no record in the table.
type FoundVolume struct {
	Volume string `json:"volume"`
	Engine string `json:"engine"`
	Copy   bool   `json:"copy,omitempty"` // the engine has only a copy; starting a task on it would discard its snapshots
	// Changed is when the data last changed, or zero if that is not known.
	Changed time.Time `json:"changed,omitzero"`
}

// Age returns a clause that says when the data last changed, or "".
func (f FoundVolume) Age() string {
	if f.Changed.IsZero() {
		return ""
	}
	return " (as of " + f.Changed.UTC().Format(time.RFC3339) + ")"
}

// NewestFirst orders the leftovers of one volume from newest to oldest. Copies always come last: their timestamp is the snapshot time,
// which is later than the last write to the original data.
func NewestFirst(a, b FoundVolume) int {
	if order := FalseFirst(a.Copy, b.Copy); order != 0 {
		return order
	}
	return b.Changed.Compare(a.Changed)
}

// A DataRestriction keeps a slot with the data that a search has found before the auction.
type DataRestriction struct {
	Nodes []api.NodeID // the only nodes that may get the slot; empty if the slot must wait
	Why   string       // why no other node may
}

// foundRetry is the longest delay before the search is repeated for a slot that is restricted.
const foundRetry = 10 * time.Second

// barNodesWithoutData applies the [DataRestriction] of each open slot to the current bidders.
func (a *Auction) barNodesWithoutData() {
	for _, index := range a.openSlots {
		slot := a.slots[index]
		if slot.Data == nil {
			continue
		}

		for _, node := range a.bidderList {
			if slices.Contains(slot.Data.Nodes, node.ID) || slices.Contains(slot.Barred, node.ID) {
				continue
			}
			slot.Barred = append(slot.Barred, node.ID)
			slot.addRefusal(node.ID, refuseTemporarily(foundRetry, CodeDataFound, "%s", slot.Data.Why))
		}
	}
}
