package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Rebalancing is a user's request that a task move to a node which suits it better. Only the coordinator of its job has it, and
// only until the auction: from then on the record of the slot says all, as in any other move.
type Rebalancing struct {
	Epoch   uint64     // the attempt that is to move
	To      api.NodeID // the node that is to get the slot
	Why     string     // the reason for the auction, with both scores
	Until   time.Time  // no auction begins after this time; zero once the last one was held
	Refusal string     // why that node has not taken the slot in the auction, or ""
}

// WhyStays returns why a rebalance must not move attempt a of j, or nil if it may. Rebalancing is optional, so it moves only tasks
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
	case spec.Pack: // it seeks the load that other tasks avoid, so they would follow each other for ever
		return reason.New(reason.StaysPacked)
	case a.Paused():
		return reason.New(reason.StaysPaused)
	case w.Node(a.Owner()).Cordoned():
		return reason.New(reason.StaysCordoned, w.NameOf(a.Owner()))
	}
	return nil
}

// WhyUnsettled names a slot of j that is not served by one good instance of the current version, on a node where it can stay. It returns
// nil if there is none. Only then may a rebalance move a task of j, which makes it move one at a time.
func (w *World) WhyUnsettled(j *record.Job) *reason.Reason {
	for i := range w.Wanted(j) {
		k := j.Slot(i)
		if !w.IsSettled(j, k) && w.Condition(j, k) != Spent {
			return reason.New(reason.StaysUnsettled, k)
		}
	}
	return nil
}

// IsSettled reports whether slot k of j is served by a good instance of the current version, on a node where it can stay.
func (w *World) IsSettled(j *record.Job, k record.SlotKey) bool {
	a := w.Slots(k)
	if a == nil || !a.Good() || a.Hash != j.Hash {
		return false
	}
	return w.Condition(j, k) == Served && w.WhyMove(j, a) == nil
}
