package world

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file says what the table knows of the memory and CPU in use. It orders bids, and is no room: only reservations make a node refuse.

// CountsUse reports whether scores count the memory in use. They do not while a node runs release 0.4.0 or an earlier one, which bids by
// reservations alone and would win every auction.
func (w *World) CountsUse() bool {
	for _, n := range w.Nodes {
		if n.Alive && !n.CanRead(api.FormatFive) {
			return false
		}
	}
	return true
}

// CountsCPU is like [World.CountsUse] for the CPU in use, which releases up to 0.5.0 do not measure.
func (w *World) CountsCPU() bool {
	for _, n := range w.Nodes {
		if n.Alive && !n.MeasuresCPU {
			return false
		}
	}
	return true
}

// KnowsUse reports whether some live node uses more than its reservations.
func (w *World) KnowsUse() bool {
	for _, n := range w.Nodes {
		if n.Alive && n.Use() != (bidding.Use{}) {
			return true
		}
	}
	return false
}

// SizeOf returns the memory that the task of a slot of j counts as, wherever it runs: the greater of its reservation and its working set.
func (w *World) SizeOf(j *record.Job, slot int) api.Bytes {
	j = j.ForSlot(slot)
	return max(j.Spec.Resources.Memory, w.ExpectedWorkingSet(j, slot))
}

// SizeInCall returns [bidding.Call.Size] for slots of j. Bids are for any of the slots, so the largest counts.
func (w *World) SizeInCall(j *record.Job, slots []int) (size api.Bytes) {
	if !w.CountsUse() {
		return 0
	}
	for _, slot := range slots {
		size = max(size, j.Spec.Resources.Memory, w.ExpectedWorkingSet(j, slot))
	}
	return size
}

// ExpectedWorkingSet returns what the next attempt at a slot of j will use, within the job's limit: as much as the last one or, in a new
// slot, as the job's other tasks.
func (w *World) ExpectedWorkingSet(j *record.Job, slot int) (expected api.Bytes) {
	if w.Bug.ForgetsSizes() {
		return 0
	}
	if a := w.Slots(j.Slot(slot)); a != nil && a.Accepted() {
		expected = a.WorkingSet
	} else {
		expected = w.WorkingSetOf(j)
	}
	if limit := j.Spec.Limits.Memory; limit > 0 {
		return min(expected, limit)
	}
	return expected
}

// WorkingSetOf returns the mean working set of those tasks of j that have a figure in the table, or 0 if none has.
func (w *World) WorkingSetOf(j *record.Job) api.Bytes {
	if mean, known := w.workingSets[j]; known || w.Index == nil {
		return mean
	}
	var sum, count api.Bytes
	for _, a := range w.Index.Slots[j.Spec.Name] {
		if a.WorkingSet > 0 && a.Key.Incarnation == j.Incarnation() && j.Wants(a.Key.Slot) {
			sum += a.WorkingSet
			count++
		}
	}
	if w.workingSets == nil {
		w.workingSets = map[*record.Job]api.Bytes{}
	}
	w.workingSets[j] = sum / max(count, 1)
	return w.workingSets[j]
}

// Use returns what is in use on the node beyond reservations.
func (n *Node) Use() bidding.Use {
	use := bidding.Use{Excess: n.Excess, Other: n.OtherMemory()}
	if n.Record != nil {
		use.CPUs = n.Record.BusyCPUs
	}
	return use
}

// MemoryInUse returns the sizes of the node's tasks, plus what other programs take of its capacity. It may exceed the capacity.
func (n *Node) MemoryInUse() api.Bytes {
	return n.Capacity.Memory - n.Free.Memory + n.Excess + n.OtherMemory()
}

// OtherMemory returns roughly how much of the node's capacity programs outside orch take.
func (n *Node) OtherMemory() api.Bytes {
	if n.Record == nil {
		return 0
	}
	return n.Record.OtherMemory
}
