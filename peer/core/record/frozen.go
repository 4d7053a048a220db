package record

// This file decides which tasks are frozen: they are not replaced while their node is unreachable, because they may still be running
// there. That includes a node whose agent is known to be down, since containers outlive their agent.

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/sharing"
)

// A VolumeLookup returns the records of a named volume. It may be nil.
type VolumeLookup func(name string) []*Volume

// IsFrozen reports whether a slot's task is frozen: its job asks for that, or it is a known database server whose files other nodes can
// reach. The pin may be nil.
func IsFrozen(spec *api.Job, slot int, volumes VolumeLookup, pin *Pin) bool {
	if spec.Frozen() {
		return true
	}
	files, isServer := sharing.DatabaseOf(*spec)
	return isServer && IsOnNetwork(spec, files.Mount.For(slot), volumes, pin)
}

// IsOnNetwork reports whether a task's mount is known to be on network storage. The pin is that of the task, and may be nil.
func IsOnNetwork(spec *api.Job, mount api.Volume, volumes VolumeLookup, pin *Pin) bool {
	if mount.OfNode() {
		return pin != nil && slices.Contains(pin.SharedPaths, mount.Source)
	}

	// The mount of an existing volume need not repeat its options.
	return mount.Anywhere() || volumes != nil && AreOnNetwork(volumes(mount.Source)) && !spec.StaysOnNode(mount.Source)
}

// AreOnNetwork reports whether a volume has records, and all of them mark it as shared between nodes.
func AreOnNetwork(records []*Volume) bool {
	return len(records) > 0 && !slices.ContainsFunc(records, func(volume *Volume) bool { return !volume.OnNetworkStorage })
}

// FencedVolumes lists the slot's named volumes that must never have two writers. These are the writable volumes of a frozen task.
//
// While the job exists, the slot's assignment prevents a second writer. If the job is removed and recreated, the assignment is gone, but
// the old container may still be running under a dead or unreachable agent. The slot's [Pin], which outlives the job, therefore lists
// these volumes too. Only the pinned node may start the new task, until it reports that the old container is gone.
func FencedVolumes(spec *api.Job, slot int, volumes VolumeLookup) (names []string) {
	if !IsFrozen(spec, slot, volumes, nil) || LifecycleOf(spec).Global {
		return nil
	}
	for _, v := range spec.WrittenVolumes() {
		names = append(names, v.For(slot).Source)
	}
	return names
}
