package bidding

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Result is how an auction ended. Each slot of the lot is in Placed or in Unplaced, both
// ascending.
type Result struct {
	Auction  string
	Placed   []Placed
	Unplaced []UnplacedSlot
	// Unanswered has the highest epoch of each slot that was awarded without a response. The
	// next award of the slot must have a higher one.
	Unanswered []SlotEpoch
}

// Placed is a slot that a node has accepted.
type Placed struct {
	Slot      int
	Epoch     uint64
	Node      api.NodeID
	Score     float64
	StopFirst bool // the node stops its own old instance of the slot first

	Preemption *Preemption // the offer that has won, if it stops other tasks
}

// UnplacedSlot is a slot that nobody has accepted.
type UnplacedSlot struct {
	Slot     int
	Refusals []NodeRefusal // the last of each node; shared between slots, so it must not be changed
	Why      string        // the refusals as text for users, with equal reasons grouped
	Retry    string        // as in [api.Refusal]; the value that allows the earliest retry among the refusals
	After    time.Duration // for [RetryAfter]: the shortest

	NodeStarting bool // as in [Lot]
}

// Refused reports whether some node has refused the slot with this code.
func (l UnplacedSlot) Refused(code string) bool {
	return slices.ContainsFunc(l.Refusals, func(r NodeRefusal) bool { return r.Refusal.Code == code })
}

// NodeRefusal is a refusal, and the node that made it. An empty Node is the auctioneer
// itself.
type NodeRefusal struct {
	Node    api.NodeID
	Refusal api.Refusal
}

// byAuctioneer is the [NodeRefusal.Node] of a refusal that the auctioneer itself made.
const byAuctioneer api.NodeID = ""

// SlotEpoch is one epoch of a slot.
type SlotEpoch struct {
	Slot  int
	Epoch uint64
}

// Result returns how the auction ended. Call it once the auction is done.
func (a *Auction) Result() Result {
	general := a.generalRefusals()

	// Build this explanation only once: thousands of slots can be unplaced for the same reasons.
	generalSummary := a.summarizeRefusals(general)

	result := Result{Auction: a.lot.ID}
	for _, index := range a.lot.Call.Slots {
		slot := a.slots[index]
		if slot.unansweredEpoch > 0 {
			result.Unanswered = append(result.Unanswered, SlotEpoch{Slot: index, Epoch: slot.unansweredEpoch})
		}
		if slot.placed != nil {
			result.Placed = append(result.Placed, *slot.placed)
			continue
		}

		unplaced := generalSummary
		if len(slot.refusals) > 0 {
			unplaced = a.summarizeRefusals(overrideRefusals(general, slot.refusals))
		}
		unplaced.Slot = index
		if slot.Data != nil && len(slot.Data.Nodes) == 0 {
			unplaced.Why = slot.Data.Why // no bid would have made a difference
		}
		result.Unplaced = append(result.Unplaced, unplaced)
	}
	return result
}

// generalRefusals returns the refusals that apply to every slot: for each bidder, the reason why it accepts no more tasks.
func (a *Auction) generalRefusals() []NodeRefusal {
	var out []NodeRefusal
	for _, b := range a.bidderList {
		if refusal := b.refusal(); refusal != nil {
			out = append(out, NodeRefusal{Node: b.ID, Refusal: *refusal})
		}
	}
	return out
}

// refusal returns why the bidder accepts no more slots, or nil.
func (b *bidder) refusal() *api.Refusal {
	switch {
	case b.exclusion != nil:
		return b.exclusion
	case !b.answered:
		return refuseTemporarily(time.Second, CodeNoAnswer, "did not bid in time")
	}
	return b.bid.Refusal
}

// overrideRefusals lists why each node did not take one task. It starts from the nodes' general refusals, which apply to
// all tasks. A node's refusal of this task replaces its general one.
func overrideRefusals(general, ofSlot []NodeRefusal) []NodeRefusal {
	merged := slices.Clone(general)
	for _, refusal := range ofSlot {
		i := slices.IndexFunc(merged, func(other NodeRefusal) bool { return other.Node == refusal.Node })
		if i >= 0 {
			merged[i] = refusal
		} else {
			merged = append(merged, refusal)
		}
	}
	return merged
}

// summarizeRefusals builds the result for a slot that no node accepted, with an explanation and advice on when to retry.
// The caller sets the slot number.
func (a *Auction) summarizeRefusals(refusals []NodeRefusal) UnplacedSlot {
	unplaced := UnplacedSlot{Refusals: refusals, Why: a.explainUnplaced(refusals), NodeStarting: a.lot.NodeStarting}

	delay, hasDelay := shortestRetryDelay(refusals)
	switch {
	case a.isRefusedPermanently(refusals):
		unplaced.Retry = RetryNever
	case hasDelay:
		unplaced.Retry = RetryAfter
		unplaced.After = delay
	default:
		unplaced.Retry = RetryCapacity
	}
	return unplaced
}

// isRefusedPermanently reports whether every refusal is permanent and all nodes were asked.
func (a *Auction) isRefusedPermanently(refusals []NodeRefusal) bool {
	if len(refusals) == 0 {
		return false
	}
	for _, entry := range refusals {
		if entry.Refusal.Retry != RetryNever {
			return false
		}
	}
	return len(a.notAsked()) == 0
}

// shortestRetryDelay returns the shortest delay among the refusals with [RetryAfter], or false if there are none.
func shortestRetryDelay(refusals []NodeRefusal) (time.Duration, bool) {
	var shortest time.Duration
	found := false
	for _, entry := range refusals {
		if entry.Refusal.Retry != RetryAfter {
			continue
		}

		delay := time.Duration(entry.Refusal.After)
		if !found || delay < shortest {
			shortest = delay
			found = true
		}
	}
	return shortest, found
}
