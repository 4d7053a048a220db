package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A slot that no node accepted is auctioned again with increasing backoff. The backoff ends early if a node changes in a way that may let
// it accept the slot. Other changes must not end the backoff, because tasks start and exit constantly in a large cluster.

// An Offer captures a node's ability to accept tasks at one tick.
type Offer struct {
	TakesTasks bool // the node took new tasks
	Free       api.Resources
	Drivers    []string
	Record     *record.Member
}

// An OfferChange says how the offer of a node has changed from one tick to the next.
type OfferChange int

// The changes of an offer.
const (
	NoBetter            OfferChange = iota // the node can take nothing that it could not take before
	MoreCapacity                           // the node has more free CPU or memory
	CapabilitiesChanged                    // the node is new, takes tasks again, or has other labels or drivers
)

// Change compares what a node could offer to tasks at the last tick with what it offers now. An improvement lets
// waiting tasks be retried early. The receiver may be nil.
func (o *Offer) Change(next *Offer) OfferChange {
	if o == nil {
		return CapabilitiesChanged // the node was unreachable
	}
	if next.TakesTasks && !o.TakesTasks {
		return CapabilitiesChanged // the node takes tasks again
	}
	if next.Record != o.Record || !slices.Equal(next.Drivers, o.Drivers) {
		return CapabilitiesChanged
	}

	if next.Free.CPUs > o.Free.CPUs || next.Free.Memory > o.Free.Memory {
		return MoreCapacity
	}
	return NoBetter
}
