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

// memoryOverReservation returns by how much a task of the call is expected to exceed its reservation.
func (c *Call) memoryOverReservation() api.Bytes { return max(0, c.TaskSize-c.Job.Resources.Memory) }

// spareMemory returns the node's memory that is neither reserved nor in use.
func (b *Bidder) spareMemory() api.Bytes { return b.Use.Spare(b.Ledger.Free()) }

// presumedMemory estimates the memory that the node's new tasks of unknown size will use. The estimate affects only the score. Without it,
// all jobs of a new project would go to the least loaded node.
func (b *Bidder) presumedMemory() api.Bytes {
	remainingShare := math.Pow(1-presumedShare, float64(b.Use.Unsized))
	return api.Bytes(float64(b.spareMemory()) * (1 - remainingShare))
}

// unreservedMemory returns the node's measured and presumed memory use beyond reservations.
func (b *Bidder) unreservedMemory() api.Bytes { return b.Use.total() + b.presumedMemory() }

// spareMemoryFor returns the spare memory to report in a bid.
func (b *Bidder) spareMemoryFor(call *Call) api.Bytes {
	spare := b.spareMemory()
	replacesInstance := len(b.OldInstances) > 0
	if spare > 0 && replacesInstance {
		// Any shortage lasts only until the old instance stops, so report a shortage of at most one byte. This ranks the
		// node below nodes with enough memory, but above nodes with a lasting shortage.
		return max(spare, call.TaskSize-1)
	}
	return spare
}

// spareMemory estimates the candidate's memory that is neither reserved nor in use.
func (c *Candidate) spareMemory() api.Bytes { return c.Use.Spare(c.Free) }

// countFittingByUse estimates how many of the call's slots fit on the candidate, considering both reservations and actual memory use.
func (c *Candidate) countFittingByUse(call *Call) int {
	n := c.countFittingByReservation(call)
	if call.TaskSize == 0 {
		return n
	}
	return int(min(api.Bytes(n), c.spareMemory()/call.TaskSize))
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

// describeMemory describes the node's memory use for users. It returns "" if nothing is used beyond reservations.
func (b *Bidder) describeMemory(call *Call) string {
	if b.unreservedMemory()+call.memoryOverReservation() == 0 {
		return ""
	}

	inUse := b.Ledger.used.Memory + b.Use.total()
	note := fmt.Sprintf("%s of %s in use", inUse, b.Ledger.capacity.Memory)
	if b.Use.Other > 0 {
		note += fmt.Sprintf(" (%s outside orch)", b.Use.Other)
	}
	if presumed := b.presumedMemory(); presumed > 0 {
		note += fmt.Sprintf(", %s estimated for new tasks", presumed)
	}

	if call.TaskSize > b.spareMemory() {
		return note + fmt.Sprintf(", not enough for a task of %s", call.TaskSize)
	}
	if call.memoryOverReservation() > 0 {
		return note + fmt.Sprintf(", the task is expected to use %s", call.TaskSize)
	}
	return note
}

// awaitsBetterFit reports whether late bids are worth waiting for. They are if a task would go to a node that is low on
// memory, while a node that appears to have enough has not bid yet.
func (a *Auction) awaitsBetterFit(placements []Placement) bool {
	anyOverfills := slices.ContainsFunc(placements, func(p Placement) bool { return p.Overfills })
	if !anyOverfills {
		return false
	}

	for _, node := range a.bidderList {
		if !node.answered && node.countFittingByUse(&a.lot.Call) > 0 {
			return true
		}
	}
	return false
}

// requiredSpareMemory returns how much unused memory the winning node must still have when it accepts the task, or 0 for
// no check. A node offers the same memory to all concurrent auctions, so another task may take it first.
func (a *Auction) requiredSpareMemory(placement Placement) api.Bytes {
	stopsTasks := placement.StopFirst || placement.Preemption != nil
	if placement.Overfills || stopsTasks {
		return 0 // the placement does not rely on spare memory
	}
	if placement.RunnerUp == "" {
		return 0 // no other node could take the slot
	}
	if a.lot.Frozen {
		return 0 // a refusal needs a second award, and losing that message would block the task
	}
	return a.lot.Call.TaskSize
}

// remainingSpare returns the bidder's spare memory after the awards so far. The size is the expected memory use of one task.
func (b *bidder) remainingSpare(size api.Bytes) api.Bytes {
	if b.spareLeft != nil {
		return *b.spareLeft
	}
	return b.bid.Spare - api.Bytes(b.usedRegular)*size
}
