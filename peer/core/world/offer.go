package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A slot that no node took is auctioned again after a pause, which grows. The pause ends early if a node changes so that it
// may take the slot now. In a large cluster some task starts or ends all the time, so other changes must not end any pause.

// An Offer is what a node could do for tasks at one tick.
type Offer struct {
	Open    bool // the node took new tasks
	Free    api.Resources
	Drivers []string
	Record  *record.Member
}

// An OfferChange says how the offer of a node has changed from one tick to the next.
type OfferChange int

// The changes of an offer.
const (
	NoBetter   OfferChange = iota // the node can take nothing that it could not take before
	MoreRoom                      // the node has more free CPU or memory
	OtherOffer                    // the node is new, takes tasks again, or has other labels or drivers
)

// Change compares the offer o, which is nil if the node was away, with the next offer of the same node.
func (o *Offer) Change(next *Offer) OfferChange {
	switch {
	case o == nil, next.Open && !o.Open, next.Record != o.Record, !slices.Equal(next.Drivers, o.Drivers):
		return OtherOffer
	case next.Free.CPUs > o.Free.CPUs, next.Free.Memory > o.Free.Memory:
		return MoreRoom
	}
	return NoBetter
}
