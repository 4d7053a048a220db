package world

import (
	"iter"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// SidecarSlots yields the slots that use the network of slot k of j.
func (w *World) SidecarSlots(j *record.Job, k record.SlotKey) iter.Seq2[*record.Job, record.SlotKey] {
	return func(yield func(*record.Job, record.SlotKey) bool) {
		if w.Sidecars == nil {
			return
		}
		for _, g := range w.Sidecars(j.Spec.Name) {
			if (k.Slot < g.Spec.Replicas || g.Lifecycle().Global) && !yield(g, g.Slot(k.Slot)) {
				return
			}
			for i := j.Spec.Replicas; k.Slot == 0 && !j.Lifecycle().Global && i < g.Spec.Replicas; i++ {
				if !yield(g, g.Slot(i)) {
					return
				}
			}
		}
	}
}

// networkOwnerOf returns the node on which the lender of slot k of j runs. If there is none, why says so.
func (w *World) networkOwnerOf(j *record.Job, k record.SlotKey) (at api.NodeID, why *reason.Reason) {
	lender := w.Job(j.Spec.NetworkOf())
	if lender == nil || lender.Removed {
		return "", reason.New(reason.NoNetworkOwner, j.Spec.NetworkOf())
	}
	slot := lender.NetworkSlot(k.Slot)
	a := w.Slots(slot)
	switch e := w.Earlier(lender, slot); {
	case !w.Wants(lender, slot.Slot):
		return "", reason.New(reason.NetworkOwnerEnds, slot)
	case e != nil && w.Node(e.Node).Up():
		at = e.Node // until the next one is good
	case a != nil && a.State == api.Running && w.Node(a.Owner()).Up():
		at = a.Owner()
	default:
		return "", reason.New(reason.AwaitsNetworkOwner, slot)
	}
	return at, reason.New(reason.HasNetwork, w.NameOf(at), slot)
}

// withNetworkOwner returns the node of the lender of slot k of j, if that has the data of the slot: own are the nodes that
// have it, or nil.
func (w *World) withNetworkOwner(j *record.Job, k record.SlotKey, own *holders) *holders {
	at, why := w.networkOwnerOf(j, k)
	switch {
	case at == "":
		return &holders{Why: why, Sidecar: true}
	case own == nil || slices.Contains(own.Nodes, at):
		return &holders{Nodes: []api.NodeID{at}, Why: why, Sidecar: true}
	}
	return &holders{Why: reason.New(reason.NetworkOwnerApart, own.Why, why, k, w.NameOf(at)), Sidecar: true}
}

// withSidecars returns the nodes that have the data of the guests of slot k of j, or nil if they have none. If no node has
// all, the first guests count.
func (w *World) withSidecars(j *record.Job, k record.SlotKey) (all *holders) {
	for guest, slot := range w.SidecarSlots(j, k) {
		h := w.DataHolders(guest, slot)
		if h == nil || len(h.Nodes) == 0 {
			continue
		}
		has := reason.New(reason.SidecarHas, slot, strings.ReplaceAll(h.Why.String(), " has its ", " has the "))
		if all == nil {
			all = &holders{Nodes: h.Nodes, Why: has, Of: slot}
			continue
		}
		both := slices.DeleteFunc(slices.Clone(all.Nodes), func(id api.NodeID) bool { return !slices.Contains(h.Nodes, id) })
		if len(both) > 0 {
			all.Nodes, all.Why = both, reason.New(reason.OneAndOther, all.Why, has)
		}
	}
	return all
}

// WhyCutOff says why a guest that runs has no network, or nil.
func (w *World) WhyCutOff(j *record.Job, a *record.Assignment) *reason.Reason {
	if w.Job == nil || j.Spec.NetworkOf() == "" || a.State != api.Running {
		return nil
	}
	if at, why := w.networkOwnerOf(j, a.Key); at != a.Owner() {
		return reason.New(reason.CutOff, why)
	}
	return nil
}
