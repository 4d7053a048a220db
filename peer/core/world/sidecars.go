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

// SidecarSlots yields the job and slot of every sidecar that joins the given slot's network. A sidecar joins the slot with the same number
// as its own, or slot 0 if the job has no such slot.
func (w *World) SidecarSlots(j *record.Job, k record.SlotKey) iter.Seq2[*record.Job, record.SlotKey] {
	return func(yield func(*record.Job, record.SlotKey) bool) {
		if w.Sidecars == nil {
			return
		}
		for _, sidecar := range w.Sidecars(j.Spec.Name) {
			if (k.Slot < sidecar.Spec.Replicas || sidecar.Lifecycle().Global) && !yield(sidecar, sidecar.Slot(k.Slot)) {
				return
			}

			// Slot 0 also takes the sidecars that have no matching slot.
			for i := j.Spec.Replicas; k.Slot == 0 && !j.Lifecycle().Global && i < sidecar.Spec.Replicas; i++ {
				if !yield(sidecar, sidecar.Slot(i)) {
					return
				}
			}
		}
	}
}

// networkOwnerOf returns the node that runs the task whose network a sidecar slot joins, or "" if that task is not running. In both cases
// it also returns an explanation for users.
func (w *World) networkOwnerOf(j *record.Job, k record.SlotKey) (node api.NodeID, why *reason.Reason) {
	owner := w.Job(j.Spec.NetworkOf())
	if owner == nil || owner.Removed {
		return "", reason.New(reason.NoNetworkOwner, j.Spec.NetworkOf())
	}

	slot := owner.NetworkSlot(k.Slot)
	a := w.Slots(slot)
	earlier := w.Earlier(owner, slot)
	switch {
	case !w.Wants(owner, slot.Slot):
		return "", reason.New(reason.NetworkOwnerNotWanted, slot)
	case earlier != nil && w.Node(earlier.Node).Up():
		node = earlier.Node // the old instance has the network until the new one is good
	case a != nil && a.State == api.Running && w.Node(a.Owner()).Up():
		node = a.Owner()
	default:
		return "", reason.New(reason.AwaitsNetworkOwner, slot)
	}
	return node, reason.New(reason.HasNetwork, w.NameOf(node), slot)
}

// withNetworkOwner restricts a sidecar slot to the node of the task whose network it joins. The given holders are the nodes with the
// sidecar's own data, or nil if it has none. The result lists no nodes if the other task is not running, or if the sidecar's data is
// elsewhere.
func (w *World) withNetworkOwner(j *record.Job, k record.SlotKey, holders *Holders) *Holders {
	node, why := w.networkOwnerOf(j, k)
	switch {
	case node == "":
		return &Holders{Why: why, Sidecar: true}
	case holders == nil || slices.Contains(holders.Nodes, node):
		return &Holders{Nodes: []api.NodeID{node}, Why: why, Sidecar: true}
	}
	return &Holders{Why: reason.New(reason.NetworkOwnerElsewhere, holders.Why, why, k, w.NameOf(node)), Sidecar: true}
}

// withSidecars returns the nodes that have the data of the slot's sidecars, or nil if the sidecars have no data. If no single node has all
// of that data, earlier sidecars take precedence.
func (w *World) withSidecars(j *record.Job, k record.SlotKey) (all *Holders) {
	for sidecar, slot := range w.SidecarSlots(j, k) {
		h := w.DataHolders(sidecar, slot)
		if h == nil || len(h.Nodes) == 0 {
			continue
		}

		// Reword the explanation so that it refers to the sidecar.
		why := h.Why.Replace(reason.HasData, reason.HasSidecarData).Replace(reason.HasVolume, reason.HasSidecarVolume)
		explanation := reason.New(reason.SidecarHas, slot, why.String())
		if all == nil {
			all = &Holders{Nodes: h.Nodes, Why: explanation, DataOf: slot}
			continue
		}

		common := slices.DeleteFunc(slices.Clone(all.Nodes), func(id api.NodeID) bool { return !slices.Contains(h.Nodes, id) })
		if len(common) > 0 {
			all.Nodes, all.Why = common, reason.New(reason.JoinedBySemicolon, all.Why, explanation)
		}
	}
	return all
}

// WhyNoNetwork returns a reason if a running sidecar has lost its network, because the task that owns the network is not running on the
// same node. Otherwise it returns nil.
func (w *World) WhyNoNetwork(j *record.Job, a *record.Assignment) *reason.Reason {
	if w.Job == nil || j.Spec.NetworkOf() == "" || a.State != api.Running {
		return nil
	}
	if node, why := w.networkOwnerOf(j, a.Key); node != a.Owner() {
		return reason.New(reason.HasNoNetwork, why)
	}
	return nil
}
