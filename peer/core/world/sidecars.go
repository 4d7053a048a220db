package world

import (
	"iter"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A task can use the network of a task of another job, as a program behind a VPN does. The task that has the network is the
// network owner, and those that join it are its sidecars. A sidecar runs on the node of its network owner, as if it had
// data there: it waits until the owner runs, and follows it. If sidecars have data, their network owner runs where that
// data is.

// SidecarSlots yields the slots, each with its job, that use the network of slot k of j. A sidecar joins the slot with its
// own number, or slot 0 if j has too few.
func (w *World) SidecarSlots(j *record.Job, k record.SlotKey) iter.Seq2[*record.Job, record.SlotKey] {
	return func(yield func(*record.Job, record.SlotKey) bool) {
		if w.Sidecars == nil {
			return
		}
		for _, sidecar := range w.Sidecars(j.Spec.Name) {
			if (k.Slot < sidecar.Spec.Replicas || sidecar.Lifecycle().Global) && !yield(sidecar, sidecar.Slot(k.Slot)) {
				return
			}
			for i := j.Spec.Replicas; k.Slot == 0 && !j.Lifecycle().Global && i < sidecar.Spec.Replicas; i++ {
				if !yield(sidecar, sidecar.Slot(i)) {
					return
				}
			}
		}
	}
}

// networkOwnerOf returns the node that runs the network owner of the sidecar slot k of j, or "" if none does. In both cases
// why says so for users.
func (w *World) networkOwnerOf(j *record.Job, k record.SlotKey) (at api.NodeID, why *reason.Reason) {
	owner := w.Job(j.Spec.NetworkOf())
	if owner == nil || owner.Removed {
		return "", reason.New(reason.NoNetworkOwner, j.Spec.NetworkOf())
	}

	slot := owner.NetworkSlot(k.Slot)
	a := w.Slots(slot)
	e := w.Earlier(owner, slot)
	switch {
	case !w.Wants(owner, slot.Slot):
		return "", reason.New(reason.NetworkOwnerEnds, slot)
	case e != nil && w.Node(e.Node).Up():
		at = e.Node // the old instance has the network until the new one is good
	case a != nil && a.State == api.Running && w.Node(a.Owner()).Up():
		at = a.Owner()
	default:
		return "", reason.New(reason.AwaitsNetworkOwner, slot)
	}
	return at, reason.New(reason.HasNetwork, w.NameOf(at), slot)
}

// withNetworkOwner returns the holders of sidecar slot k of j: the node of its network owner. The list is empty if the owner is not
// running or the sidecar's data is elsewhere. Own holds the nodes with the sidecar's data, or is nil if it has no data.
func (w *World) withNetworkOwner(j *record.Job, k record.SlotKey, own *Holders) *Holders {
	at, why := w.networkOwnerOf(j, k)
	switch {
	case at == "":
		return &Holders{Why: why, Sidecar: true}
	case own == nil || slices.Contains(own.Nodes, at):
		return &Holders{Nodes: []api.NodeID{at}, Why: why, Sidecar: true}
	}
	return &Holders{Why: reason.New(reason.NetworkOwnerApart, own.Why, why, k, w.NameOf(at)), Sidecar: true}
}

// withSidecars returns the nodes that have the data of the sidecars of slot k of j, or nil if those have none. If no node
// has the data of all, the first sidecars decide.
func (w *World) withSidecars(j *record.Job, k record.SlotKey) (all *Holders) {
	for sidecar, slot := range w.SidecarSlots(j, k) {
		h := w.DataHolders(sidecar, slot)
		if h == nil || len(h.Nodes) == 0 {
			continue
		}

		why := h.Why.Replace(reason.HasData, reason.HasSidecarData).Replace(reason.HasVolume, reason.HasSidecarVolume)
		has := reason.New(reason.SidecarHas, slot, why.String())
		if all == nil {
			all = &Holders{Nodes: h.Nodes, Why: has, DataOf: slot}
			continue
		}

		both := slices.DeleteFunc(slices.Clone(all.Nodes), func(id api.NodeID) bool { return !slices.Contains(h.Nodes, id) })
		if len(both) > 0 {
			all.Nodes, all.Why = both, reason.New(reason.OneAndOther, all.Why, has)
		}
	}
	return all
}

// WhyNoNetwork says that the running sidecar a has no network, because its network owner does not run on the same node. It
// returns nil otherwise.
func (w *World) WhyNoNetwork(j *record.Job, a *record.Assignment) *reason.Reason {
	if w.Job == nil || j.Spec.NetworkOf() == "" || a.State != api.Running {
		return nil
	}
	if at, why := w.networkOwnerOf(j, a.Key); at != a.Owner() {
		return reason.New(reason.CutOff, why)
	}
	return nil
}
