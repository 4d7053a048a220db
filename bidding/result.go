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

// SlotEpoch is one epoch of a slot.
type SlotEpoch struct {
	Slot  int
	Epoch uint64
}

// Result returns how the auction ended. Call it once the auction is done.
func (a *Auction) Result() Result {
	r := Result{Auction: a.lot.ID}
	general := a.generalRefusals()
	common := a.unplacedSlot(0, general) // made once: thousands of slots can be left for the same reasons

	for _, slot := range a.lot.Call.Slots {
		o := a.slots[slot]
		if o.unanswered > 0 {
			r.Unanswered = append(r.Unanswered, SlotEpoch{Slot: slot, Epoch: o.unanswered})
		}
		switch {
		case o.placed != nil:
			r.Placed = append(r.Placed, *o.placed)
		case len(o.refusals) == 0:
			common.Slot = slot
			r.Unplaced = append(r.Unplaced, common)
		default:
			r.Unplaced = append(r.Unplaced, a.unplacedSlot(slot, overrideRefusals(general, o.refusals)))
		}
	}
	return r
}

// generalRefusals returns the refusals that apply to every slot: for each bidder, the reason why it accepts no more tasks.
func (a *Auction) generalRefusals() []NodeRefusal {
	var out []NodeRefusal
	for _, b := range a.order {
		if refusal := b.refusal(); refusal != nil {
			out = append(out, NodeRefusal{Node: b.ID, Refusal: *refusal})
		}
	}
	return out
}

// refusal returns why the bidder accepts no more slots, or nil.
func (b *bidder) refusal() *api.Refusal {
	switch {
	case b.withdrawn != nil:
		return b.withdrawn
	case !b.answered:
		return refuseFor(time.Second, CodeNoAnswer, "did not bid in time")
	}
	return b.bid.Refusal
}

// overrideRefusals merges the general refusals with the refusals of one slot, and returns a new list. If a node appears in both, its
// refusal of the slot wins.
func overrideRefusals(general, ofSlot []NodeRefusal) []NodeRefusal {
	out := slices.Clone(general)
	for _, r := range ofSlot {
		at := slices.IndexFunc(out, func(g NodeRefusal) bool { return g.Node == r.Node })
		if at >= 0 {
			out[at] = r
		} else {
			out = append(out, r)
		}
	}
	return out
}

// unplacedSlot builds the result for a slot that no node accepted, with an explanation and advice on when to retry. The shortest timed
// refusal sets the delay. The advice is never to retry only if all nodes were asked and every refusal is permanent.
func (a *Auction) unplacedSlot(slot int, refusals []NodeRefusal) UnplacedSlot {
	result := UnplacedSlot{Slot: slot, Refusals: refusals, Retry: RetryCapacity, Why: a.explainUnplaced(refusals)}
	permanent := len(refusals) > 0 && len(a.notAsked()) == 0
	for _, r := range refusals {
		permanent = permanent && r.Refusal.Retry == RetryNever

		after := time.Duration(r.Refusal.After)
		isSoonest := result.Retry != RetryAfter || after < result.After
		if r.Refusal.Retry == RetryAfter && isSoonest {
			result.Retry, result.After = RetryAfter, after
		}
	}
	if permanent {
		result.Retry = RetryNever
	}
	return result
}
