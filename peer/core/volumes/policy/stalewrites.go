package policy

// This file decides whether a task has written to data that the cluster no longer used.

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// IsStaleWrite reports whether a write on the node went to a volume or directory that tasks had left by then, or
// that has lost against another one from the other side of a partition.
func IsStaleWrite(w *world.World, node api.NodeID, write record.StaleWrite) bool {
	if record.IsPath(write.Source) {
		return isStaleDirectoryWrite(w, node, write)
	}

	// A former primary that becomes a copy sets its last writes aside, which has an alert of its own.
	volume := w.Index.Volume(record.VolumeKey{Name: write.Source, Engine: w.Node(node).Engine()})
	if !volume.IsOriginal() || volume.AwaitsDemotion || volume.OnNetworkStorage {
		return false
	}
	return volume != w.PrimaryOf(write.Source) && write.At.After(volume.LeftAt)
}

func isStaleDirectoryWrite(w *world.World, node api.NodeID, write record.StaleWrite) bool {
	pin := w.Index.Pins[record.PinKey{Job: write.Job, Slot: write.Slot}]
	if pin == nil || pin.Node == "" || isSameHost(w, pin.Node, node) || !slices.Contains(pin.Sources, write.Source) {
		return false
	}

	return !slices.ContainsFunc(pin.LeftBehind, func(left record.LeftData) bool {
		return isSameHost(w, left.Node, node) && !write.At.After(left.LeftAt)
	})
}

// StaleWritesOn lists the recorded writes on the node that the current data still lacks.
func StaleWritesOn(w *world.World, node api.NodeID) []record.StaleWrite {
	recorded := slices.Clone(w.Index.StaleWrites[node].All())
	return slices.DeleteFunc(recorded, func(write record.StaleWrite) bool { return !IsStaleWrite(w, node, write) })
}
