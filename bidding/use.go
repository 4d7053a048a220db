package bidding

import (
	"fmt"
	"math"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// This file covers how measured memory and CPU use affects auctions. It changes the ranking of offers but never rules one out, because
// only reservations are guaranteed.

// Use is a node's resource usage beyond what its tasks have reserved.
type Use struct {
	Excess api.Bytes // memory that tasks use above their reservations
	Other  api.Bytes // memory that programs outside orch take from the node's capacity
	// Unsized counts the new tasks whose size is neither stated nor measured yet.
	Unsized int
	// CPUs is what tasks and other programs have kept busy for a while.
	CPUs api.CPUs
}

// presumedShare is how much of a node's spare memory each unsized task is presumed to take. A share suits machines of any size, and
// never adds up to a full node.
const presumedShare = 1.0 / 8

// Spare returns the memory that is neither reserved nor in use, given the node's unreserved resources.
func (u Use) Spare(free api.Resources) api.Bytes { return max(0, free.Memory-u.total()) }

func (u Use) total() api.Bytes { return u.Excess + u.Other }

// Shortfall returns the amount by which a task's size exceeds a node's spare memory, or 0 if the task fits. Negative spare memory
// counts as none.
func Shortfall(size, spare api.Bytes) api.Bytes { return max(0, size-max(0, spare)) }

// excess returns by how much a task of the call is expected to exceed its reservation.
func (c *Call) excess() api.Bytes { return max(0, c.Size-c.Job.Resources.Memory) }

// spareMemory returns the node's memory that is neither reserved nor in use.
func (b *Bidder) spareMemory() api.Bytes { return b.Use.Spare(b.Ledger.Free()) }

// presumedMemory estimates the memory that the node's new tasks of unknown size will use. The estimate affects only the score. Without it,
// all jobs of a new project would go to the least loaded node.
func (b *Bidder) presumedMemory() api.Bytes {
	left := math.Pow(1-presumedShare, float64(b.Use.Unsized))
	return api.Bytes(float64(b.spareMemory()) * (1 - left))
}

// spareMemoryFor returns the spare memory to report in a bid. If the task replaces an instance on this node, any shortage lasts only until
// the old instance stops. The node then reports a shortage of at most one byte, which ranks it below nodes with enough memory but above
// nodes with a lasting shortage.
func (b *Bidder) spareMemoryFor(call *Call) api.Bytes {
	spare := b.spareMemory()
	if spare > 0 && len(b.OldInstances) > 0 {
		return max(spare, call.Size-1)
	}
	return spare
}

// spareMemory estimates the candidate's memory that is neither reserved nor in use.
func (c *Candidate) spareMemory() api.Bytes { return c.Use.Spare(c.Free) }

// estimateFitting estimates how many of the call's slots fit on the candidate, considering both reservations and actual memory use.
func (c *Candidate) estimateFitting(call *Call) int {
	n := c.estimateInstances(call)
	if call.Size == 0 {
		return n
	}
	return int(min(api.Bytes(n), c.spareMemory()/call.Size))
}

// describeUse describes for users the measured memory and CPU use behind the score term "fit". It returns "" if only reservations
// contributed.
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
	if b.Use.total()+b.presumedMemory()+call.excess() == 0 {
		return ""
	}

	note := fmt.Sprintf("%s of %s in use", b.Ledger.used.Memory+b.Use.total(), b.Ledger.capacity.Memory)
	if b.Use.Other > 0 {
		note += fmt.Sprintf(" (%s outside orch)", b.Use.Other)
	}
	if presumed := b.presumedMemory(); presumed > 0 {
		note += fmt.Sprintf(", %s estimated for new tasks", presumed)
	}

	switch {
	case call.Size > b.spareMemory():
		note += fmt.Sprintf(", not enough for a task of %s", call.Size)
	case call.excess() > 0:
		note += fmt.Sprintf(", the task counts as %s", call.Size)
	}
	return note
}

// awaitsBetterFit reports whether missing bids are worth waiting for: a placement exceeds its node's spare memory, and a node that
// appears to have enough has not bid yet.
func (a *Auction) awaitsBetterFit(placements []Placement) bool {
	overfills := func(p Placement) bool { return p.Overfills }
	mayFit := func(b *bidder) bool { return !b.answered && b.estimateFitting(&a.lot.Call) > 0 }
	return slices.ContainsFunc(placements, overfills) && slices.ContainsFunc(a.order, mayFit)
}

// requiredSpareMemory returns the spare memory that the winner of a placement must still have when the award arrives, or 0 for no check.
// Concurrent auctions are all offered the same spare memory, so the winner has to check it again. The check is skipped if there is no
// runner-up, or if losing a second award would freeze the slot.
func (a *Auction) requiredSpareMemory(p Placement) api.Bytes {
	fitsBeside := !p.Overfills && !p.StopFirst && p.Preemption == nil
	if !fitsBeside || p.RunnerUp == "" || a.lot.Frozen {
		return 0
	}
	return a.lot.Call.Size
}

// remainingSpare returns the bidder's spare memory after the awards so far. The size is the expected memory use of one task.
func (b *bidder) remainingSpare(size api.Bytes) api.Bytes {
	if b.spareLeft != nil {
		return *b.spareLeft
	}
	return b.bid.Spare - api.Bytes(b.usedBeside)*size
}
