package bidding

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// WithheldCapacity is the capacity that a node withholds from a job because waiting tasks of other jobs need it more urgently. It does not
// affect scores.
type WithheldCapacity []Withholding

// Withholding is the capacity withheld for one waiting task.
type Withholding struct {
	Task      string
	Why       string // why that task comes first, for display
	Resources api.Resources
	// ExceptFirst allows the first new instance of the auctioned job to use the capacity, because it is as urgent as the waiting task.
	ExceptFirst bool
}

// isLastResort reports whether a node's offer should be used only if no other node takes a slot. This applies when another service also
// needs the offered capacity: the node may not know that capacity has just become free elsewhere. A node that has the job's volumes is
// never a last resort.
func (a *Auction) isLastResort(c Curve) bool {
	return a.bidders[c.Node].bid.Contested && c.Volumes == 0
}

// applicableTo returns the reservations that a new instance must respect, given the number of new instances that precede it.
func (r WithheldCapacity) applicableTo(preceding int) WithheldCapacity {
	if preceding > 0 {
		return r
	}
	return slices.DeleteFunc(slices.Clone(r), func(k Withholding) bool { return k.ExceptFirst })
}

// checkFit returns a refusal if a new instance would need capacity that is withheld for a waiting task, and nil otherwise.
func (r WithheldCapacity) checkFit(need, free api.Resources, precedingInstances int) *api.Refusal {
	available := free
	for _, withheld := range r.applicableTo(precedingInstances) {
		available = nonNegative(available.Sub(withheld.Resources))
		if !need.Fits(available) {
			return refuse(CodeRoomKept, RetryCapacity, "is reserving capacity for task %s, %s", withheld.Task, withheld.Why)
		}
	}
	return nil
}

// withholdsCapacity reports whether the node withholds any capacity from a new instance, in favor of a more urgent task.
func (b Bidder) withholdsCapacity(precedingInstances int) bool {
	return len(b.Withheld.applicableTo(precedingInstances)) > 0
}
