package world

// This file has the rules by which a task's storage keeps it from being replaced or reclaimed.

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// MayReclaim reports whether this node may take back a task that was reassigned during a network partition. superseded
// is the task's record from when it was still assigned to this node.
func (w *World) MayReclaim(job *record.Job, superseded *record.Assignment) bool {
	key := superseded.Key
	if !w.Index.CanRead(key.Job) {
		return false
	}

	// Do not undo a move by a user or a failover. The records of such a move may arrive after the slot's record, so
	// judge by the kind of slot.
	if movesOnlyExplicitly(w, job, key) {
		return false
	}

	// Simulate the result in a copy of the world. Reclaim the task only if the scheduler would then leave it here.
	reclaimed := *w
	reclaimed.OverNodeLimit, reclaimed.provenVersions, reclaimed.firstUnplaced = nil, nil, nil // these caches depend on AssignmentOf
	reclaimed.AssignmentOf = func(slot record.SlotKey) *record.Assignment {
		if slot == key {
			return superseded
		}
		return w.AssignmentOf(slot)
	}
	return reclaimed.WhyMove(job, superseded) == nil && reclaimed.WhyNoNetwork(job, superseded) == nil
}

// movesOnlyExplicitly reports whether only a user or a failover can move the slot off an unreachable node.
// That is true of a slot that runs at most once, is frozen, or has local data.
func movesOnlyExplicitly(w *World, job *record.Job, key record.SlotKey) bool {
	if job.Lifecycle().AtMostOnce || w.IsFrozen(job, key.Slot) {
		return true
	}
	return !w.hasOnlyNetworkStorage(job, key) || w.BoundNodes(job, key) != nil
}

// hasOnlyNetworkStorage reports whether all directories and volumes of a task are known to be on network storage. It
// returns true for a task without data.
func (w *World) hasOnlyNetworkStorage(job *record.Job, key record.SlotKey) bool {
	pin := w.PinRecord(key.PinKey())
	for _, directory := range job.Spec.Data() {
		if pin == nil || !slices.Contains(pin.SharedPaths, directory) {
			return false
		}
	}

	for _, name := range job.Spec.BindingVolumes(key.Slot) {
		if !record.AreOnNetwork(w.Volumes(name)) {
			return false
		}
	}
	return true
}

// IsFrozen reports whether a slot's task is not replaced while its node is unreachable; see [record.IsFrozen].
func (w *World) IsFrozen(job *record.Job, slot int) bool {
	return record.IsFrozen(&job.Spec, slot, w.Volumes, w.pinOf(job.Slot(slot)))
}

// IsOnNetwork reports whether a mount of the slot's task is known to be on network storage.
func (w *World) IsOnNetwork(spec *api.Job, key record.SlotKey, mount api.Volume) bool {
	return record.IsOnNetwork(spec, mount, w.Volumes, w.pinOf(key))
}

func (w *World) pinOf(key record.SlotKey) *record.Pin {
	if w.PinRecord == nil {
		return nil
	}
	return w.PinRecord(key.PinKey())
}

// AwaitsDisk reports whether the node owns the slot and is waiting for the file system with the slot's data to be
// mounted.
func (w *World) AwaitsDisk(key record.SlotKey, node api.NodeID) bool {
	task := w.AssignmentOf(key)
	return task != nil && task.AwaitsDisk() && task.Owner() == node
}
