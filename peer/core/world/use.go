package world

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file reports the memory and CPU in use, as recorded in the table. Usage only ranks bids; reservations decide whether a task fits.

// WorkingSetOf returns the mean memory use of the job's tasks that have reported one, or 0 if none has. The result is cached.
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

// OtherMemory returns roughly how much of the node's capacity programs outside orch take.
func (n *Node) OtherMemory() api.Bytes {
	if n.Record == nil {
		return 0
	}
	return n.Record.OtherMemory
}
