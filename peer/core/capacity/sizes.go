package capacity

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// SizeRules say how much memory a task counts as in an auction, and whether bids may count measured use at all.
type SizeRules struct {
	facts      sizeFacts
	nodes      map[api.NodeID]*world.Node
	slotRecord func(record.SlotKey) *record.Assignment
	bug        planted.Bug
}

// sizeFacts is what [SizeRules] ask of a [world.World].
type sizeFacts interface {
	WorkingSetOf(j *record.Job) api.Bytes
}

// Sizes returns the SizeRules for the cluster that w shows.
func Sizes(w *world.World) SizeRules {
	return SizeRules{facts: w, nodes: w.Nodes, slotRecord: w.Slots, bug: w.Bug}
}

// CountsUse reports whether scores count the memory in use. They do not while a node runs release 0.4.0 or an earlier one, which bids by
// reservations alone and would win every auction.
func (r SizeRules) CountsUse() bool {
	for _, n := range r.nodes {
		if n.Alive && !n.CanRead(api.FormatFive) {
			return false
		}
	}
	return true
}

// CountsCPU is like [SizeRules.CountsUse] for the CPU in use, which releases up to 0.5.0 do not measure.
func (r SizeRules) CountsCPU() bool {
	for _, n := range r.nodes {
		if n.Alive && !n.MeasuresCPU {
			return false
		}
	}
	return true
}

// KnowsUse reports whether some live node uses more than its reservations.
func (r SizeRules) KnowsUse() bool {
	for _, n := range r.nodes {
		if n.Alive && n.Use() != (bidding.Use{}) {
			return true
		}
	}
	return false
}

// SizeOf returns the memory that the task of a slot of j counts as, wherever it runs: the greater of its reservation and its working set.
func (r SizeRules) SizeOf(j *record.Job, slot int) api.Bytes {
	j = j.ForSlot(slot)
	return max(j.Spec.Resources.Memory, r.ExpectedWorkingSet(j, slot))
}

// SizeInCall returns [bidding.Call.Size] for slots of j. Bids are for any of the slots, so the largest counts.
func (r SizeRules) SizeInCall(j *record.Job, slots []int) (size api.Bytes) {
	if !r.CountsUse() {
		return 0
	}
	for _, slot := range slots {
		size = max(size, j.Spec.Resources.Memory, r.ExpectedWorkingSet(j, slot))
	}
	return size
}

// ExpectedWorkingSet returns what the next attempt at a slot of j will use, within the job's limit: as much as the last one or, in a new
// slot, as the job's other tasks.
func (r SizeRules) ExpectedWorkingSet(j *record.Job, slot int) (expected api.Bytes) {
	if r.bug == planted.ForgetsSizes {
		return 0
	}
	if a := r.slotRecord(j.Slot(slot)); a != nil && a.Accepted() {
		expected = a.WorkingSet
	} else {
		expected = r.facts.WorkingSetOf(j)
	}
	if limit := j.Spec.Limits.Memory; limit > 0 {
		return min(expected, limit)
	}
	return expected
}
