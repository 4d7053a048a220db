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

// SidecarSlots yields the job and slot of every sidecar that joins the given slot's network. A sidecar joins the slot
// with the same number as its own, or slot 0 if the job has no such slot.
func (w *World) SidecarSlots(job *record.Job, key record.SlotKey) iter.Seq2[*record.Job, record.SlotKey] {
	return func(yield func(*record.Job, record.SlotKey) bool) {
		if w.Sidecars == nil {
			return
		}

		for _, sidecar := range w.Sidecars(job.Spec.Name) {
			hasMatchingSlot := key.Slot < sidecar.Spec.Replicas || sidecar.Lifecycle().Global
			if hasMatchingSlot {
				if !yield(sidecar, sidecar.Slot(key.Slot)) {
					return
				}
			}

			if key.Slot != 0 || job.Lifecycle().Global {
				continue
			}

			// If the sidecar has more replicas than the job, the extra ones join slot 0.
			for extra := job.Spec.Replicas; extra < sidecar.Spec.Replicas; extra++ {
				if !yield(sidecar, sidecar.Slot(extra)) {
					return
				}
			}
		}
	}
}

// networkOwnerOf returns the node that runs the task whose network a sidecar slot joins, or "" if that task is not
// running. In both cases it also returns an explanation for users.
func (w *World) networkOwnerOf(sidecar *record.Job, key record.SlotKey) (api.NodeID, *reason.Reason) {
	owner := w.Job(sidecar.Spec.NetworkOf())
	if owner == nil || owner.Removed {
		return "", reason.New(reason.NoNetworkOwner, sidecar.Spec.NetworkOf())
	}

	ownerKey := owner.NetworkSlot(key.Slot)
	if !w.Wants(owner, ownerKey.Slot) {
		return "", reason.New(reason.NetworkOwnerNotWanted, ownerKey)
	}

	// During a replacement, the old instance has the network until the new one is healthy.
	earlier := w.Earlier(owner, ownerKey)
	if earlier != nil && w.Node(earlier.Node).Up() {
		return earlier.Node, reason.New(reason.HasNetwork, w.NameOf(earlier.Node), ownerKey)
	}

	attempt := w.AssignmentOf(ownerKey)
	isRunning := attempt != nil && attempt.State == api.Running
	if isRunning && w.Node(attempt.Owner()).Up() {
		return attempt.Owner(), reason.New(reason.HasNetwork, w.NameOf(attempt.Owner()), ownerKey)
	}
	return "", reason.New(reason.AwaitsNetworkOwner, ownerKey)
}

// withNetworkOwner restricts a sidecar slot to the node of the task whose network it joins. It takes the nodes with the
// sidecar's own data, or nil if there is no data. The result lists no nodes if the sidecar has to wait.
func (w *World) withNetworkOwner(sidecar *record.Job, key record.SlotKey, dataHolders *Holders) *Holders {
	node, why := w.networkOwnerOf(sidecar, key)
	if node == "" {
		// The other task is not running.
		return &Holders{Why: why, Sidecar: true}
	}

	if dataHolders != nil && !slices.Contains(dataHolders.Nodes, node) {
		conflict := reason.New(reason.NetworkOwnerElsewhere, dataHolders.Why, why, key, w.NameOf(node))
		return &Holders{Why: conflict, Sidecar: true}
	}
	return &Holders{Nodes: []api.NodeID{node}, Why: why, Sidecar: true}
}

// withSidecars returns the nodes that have the data of the slot's sidecars, or nil if the sidecars have no data.
func (w *World) withSidecars(job *record.Job, key record.SlotKey) *Holders {
	var result *Holders
	for sidecar, sidecarKey := range w.SidecarSlots(job, key) {
		holders := w.DataHolders(sidecar, sidecarKey)
		if holders == nil || len(holders.Nodes) == 0 {
			continue
		}

		why := describeSidecarData(sidecarKey, holders.Why)
		if result == nil {
			result = &Holders{Nodes: holders.Nodes, Why: why, DataOf: sidecarKey}
			continue
		}

		common := intersect(slices.Clone(result.Nodes), holders.Nodes)
		if len(common) == 0 {
			continue // no node has all of the data, so earlier sidecars take precedence
		}
		result.Nodes = common
		result.Why = reason.New(reason.JoinedBySemicolon, result.Why, why)
	}
	return result
}

// describeSidecarData rewords a message about the location of data, so that it refers to the sidecar.
func describeSidecarData(sidecar record.SlotKey, location *reason.Reason) *reason.Reason {
	reworded := location.
		Replace(reason.HasData, reason.HasSidecarData).
		Replace(reason.HasVolume, reason.HasSidecarVolume)
	return reason.New(reason.SidecarHas, sidecar, reworded.String())
}

// WhyNoNetwork returns a reason if a running sidecar has lost its network, because the task that owns the network is
// not running on the same node. Otherwise it returns nil.
func (w *World) WhyNoNetwork(job *record.Job, attempt *record.Assignment) *reason.Reason {
	if w.Job == nil || job.Spec.NetworkOf() == "" || attempt.State != api.Running {
		return nil
	}
	if node, why := w.networkOwnerOf(job, attempt.Key); node != attempt.Owner() {
		return reason.New(reason.HasNoNetwork, why)
	}
	return nil
}
