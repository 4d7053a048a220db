package bidding

import (
	"fmt"
	"math"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// This file has what auctions make of the memory and CPU in use. It orders offers and refuses none, since only reservations are promised.

// Use is what is in use on a node beyond what its tasks have reserved.
type Use struct {
	Excess api.Bytes // of tasks
	Other  api.Bytes // of programs outside orch, as far as they take from the node's capacity
	// Unsized counts the new tasks whose size is neither stated nor measured yet.
	Unsized int
	// CPUs is what tasks and other programs have kept busy for a while.
	CPUs api.CPUs
}

// presumedShare is how much of a node's spare memory each unsized task is presumed to take. A share suits machines of any size, and
// never adds up to a full node.
const presumedShare = 1.0 / 8

// Spare returns the memory that is neither reserved nor in use on a node that has free left to reserve.
func (u Use) Spare(free api.Resources) api.Bytes { return max(0, free.Memory-u.total()) }

func (u Use) total() api.Bytes { return u.Excess + u.Other }

// Shortfall returns how much of a task of that size does not fit into the spare memory of a node, which may be negative.
func Shortfall(size, spare api.Bytes) api.Bytes { return max(0, size-max(0, spare)) }

// excess returns by how much a task of the call is expected to exceed its reservation.
func (c *Call) excess() api.Bytes { return max(0, c.Size-c.Job.Resources.Memory) }

// spare returns the memory of b that is neither reserved nor in use.
func (b *Bidder) spare() api.Bytes { return b.Use.Spare(b.Ledger.Free()) }

// presumed returns what the unsized tasks of b count as, in the score only. Without it, all jobs of a new project would go to the node
// that uses least.
func (b *Bidder) presumed() api.Bytes {
	left := math.Pow(1-presumedShare, float64(b.Use.Unsized))
	return api.Bytes(float64(b.spare()) * (1 - left))
}

// spareFor returns [Bid.Spare]. A task that replaces an instance on b overfills the node only until the old instance stops. So b reports
// at most one byte too little: it ranks below nodes with enough memory, but above nodes that would stay overfilled.
func (b *Bidder) spareFor(call *Call) api.Bytes {
	spare := b.spare()
	if spare > 0 && len(b.OldInstances) > 0 {
		return max(spare, call.Size-1)
	}
	return spare
}

// spare returns the memory of c that seems to be neither reserved nor in use.
func (c *Candidate) spare() api.Bytes { return c.Use.Spare(c.Free) }

// estimateFitting guesses how many of the slots fit on c both by reservations and by use.
func (c *Candidate) estimateFitting(call *Call) int {
	n := c.estimateInstances(call)
	if call.Size == 0 {
		return n
	}
	return int(min(api.Bytes(n), c.spare()/call.Size))
}

// describeUse returns the figures behind the term "fit" of b's bid, or "" if they are just the reservations.
func (b *Bidder) describeUse(call *Call) string {
	memory := b.describeMemory(call)
	if b.Use.CPUs == 0 || call.Job.Pack {
		return memory
	}

	cpus := fmt.Sprintf("%s of %s CPUs busy without a reservation", b.Use.CPUs, b.Ledger.capacity.CPUs)
	if memory == "" {
		return cpus
	}
	return memory + ", " + cpus
}

// describeMemory is the part of [Bidder.describeUse] about memory.
func (b *Bidder) describeMemory(call *Call) string {
	if b.Use.total()+b.presumed()+call.excess() == 0 {
		return ""
	}

	note := fmt.Sprintf("%s of %s in use", b.Ledger.used.Memory+b.Use.total(), b.Ledger.capacity.Memory)
	if b.Use.Other > 0 {
		note += fmt.Sprintf(" (%s outside orch)", b.Use.Other)
	}
	if presumed := b.presumed(); presumed > 0 {
		note += fmt.Sprintf(", %s estimated for new tasks", presumed)
	}

	switch {
	case call.Size > b.spare():
		note += fmt.Sprintf(", not enough for a task of %s", call.Size)
	case call.excess() > 0:
		note += fmt.Sprintf(", the task counts as %s", call.Size)
	}
	return note
}

// awaitsBetterFit reports whether one of the placements overfills its node, while a node that seems to have the memory has yet to bid.
func (a *Auction) awaitsBetterFit(placements []Placement) bool {
	overfills := func(p Placement) bool { return p.Overfills }
	mayFit := func(b *bidder) bool { return !b.answered && b.estimateFitting(&a.lot.Call) > 0 }
	return slices.ContainsFunc(placements, overfills) && slices.ContainsFunc(a.order, mayFit)
}

// reliesOnSpare returns [AwardSlot.IfSpare] for p. Concurrent auctions are all offered the same spare memory, so the winner must check
// it again. The check is skipped if there is no runner-up, or if losing a second award would freeze the slot.
func (a *Auction) reliesOnSpare(p Placement) api.Bytes {
	fitsBeside := !p.Overfills && !p.StopFirst && p.Preemption == nil
	if !fitsBeside || p.RunnerUp == "" || a.lot.Frozen {
		return 0
	}
	return a.lot.Call.Size
}

// remainingSpare returns [Curve.Spare] after the awards to b so far. Size is that of the call.
func (b *bidder) remainingSpare(size api.Bytes) api.Bytes {
	if b.spareLeft != nil {
		return *b.spareLeft
	}
	return b.bid.Spare - api.Bytes(b.usedBeside)*size
}
