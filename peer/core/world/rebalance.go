package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Rebalancing is a user's request to move a task to a better node. Only the job's coordinator keeps it, and only until the auction. After
// that, the slot's assignment tracks the move like any other.
type Rebalancing struct {
	Epoch   uint64     // the attempt that is to move
	To      api.NodeID // the node that is to get the slot
	Why     string     // the reason for the auction, with both scores
	Until   time.Time  // no auction begins after this time; zero once the last one was held
	Refusal string     // why that node has not taken the slot in the auction, or ""
}

// WhyStays returns a reason if a rebalance must not move the assignment's task, or nil. Rebalancing is optional, so it moves only tasks
// that can briefly run twice and that leave no data behind.
func (w *World) WhyStays(j *record.Job, a *record.Assignment) *reason.Reason {
	spec, slot := &j.Spec, a.Key.Slot
	switch {
	case j.Lifecycle().Batch:
		return reason.New(reason.StaysBatch)
	case j.Lifecycle().Global:
		return reason.New(reason.StaysGlobal)
	case spec.Writes(), a.AnonymousVolumes != "", len(spec.BindingVolumes(slot)) > 0, len(spec.CopiesRead(slot)) > 0:
		return reason.New(reason.TiedByData)
	case w.AnonymousOf(j, a.Key) != nil:
		return reason.New(reason.TiedByData)
	case spec.StopFirst():
		return reason.New(reason.StaysStopFirst)
	case spec.Frozen():
		return reason.New(reason.NeverTwice)
	case spec.NetworkOf() != "":
		return reason.New(reason.StaysSidecar, spec.NetworkOf())
	case w.Sidecars != nil && len(w.Sidecars(spec.Name)) > 0:
		return reason.New(reason.StaysWithSidecar, w.Sidecars(spec.Name)[0].Spec.Name)
	case w.Holders(j, a.Key) != nil:
		return reason.New(reason.TiedByData)
	case len(spec.HostPorts()) > 0, slices.Contains(spec.HostNamespaces, "network"):
		return reason.New(reason.StaysAtAddress)
	case spec.Pack: // a packed task seeks the load that other tasks avoid, so they would chase each other forever
		return reason.New(reason.StaysPacked)
	case a.Paused():
		return reason.New(reason.StaysPaused)
	case w.Node(a.Owner()).Cordoned():
		return reason.New(reason.StaysCordoned, w.NameOf(a.Owner()))
	}
	return nil
}

// WhyUnsettled returns a reason that names a slot of the job which is not settled (see [World.IsSettled]), or nil if there is none. Slots
// that will never run again are ignored. A rebalance waits for nil, so that it moves only one task of a job at a time.
func (w *World) WhyUnsettled(j *record.Job) *reason.Reason {
	for i := range w.Wanted(j) {
		k := j.Slot(i)
		if !w.IsSettled(j, k) && w.Condition(j, k) != Spent {
			return reason.New(reason.StaysUnsettled, k)
		}
	}
	return nil
}

// IsSettled reports whether the slot has a healthy task that runs the job's current version and does not need to move.
func (w *World) IsSettled(j *record.Job, k record.SlotKey) bool {
	a := w.Slots(k)
	if a == nil || !a.Good() || a.Hash != j.Hash {
		return false
	}
	return w.Condition(j, k) == Served && w.WhyMove(j, a) == nil
}
