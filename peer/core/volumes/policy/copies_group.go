package policy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// CopyGroupOf returns the volumes that replicate and fail over together with the named volume, and the slots that use them.
// The result has no slots if no job mounts the volume.
func (r CopyRules) CopyGroupOf(name string) record.VolumeGroup {
	slots := r.index.SlotsMounting(name)
	if len(slots) == 0 {
		return record.VolumeGroup{Volumes: r.idleGroupOf(name)}
	}

	group := r.facts.VolumeGroupOf(slots[0])
	hasData := slices.Contains(group.Volumes, name)
	if !hasData {
		return record.VolumeGroup{Slots: slots, Volumes: []string{name}}
	}

	// Drop the volumes that cannot be in the same snapshot, so that a job's other mounts cannot block replication.
	ownClass := r.snapshotClassOf(name)
	group.Volumes = slices.DeleteFunc(group.Volumes, func(other string) bool {
		return r.snapshotClassOf(other) != ownClass
	})

	// Drop the slots that mount only dropped volumes.
	keptVolumes := slices.Concat(group.Volumes, group.VolumesWithoutData)
	group.Slots = slices.DeleteFunc(group.Slots, func(key record.SlotKey) bool {
		return r.mountsOnlyOtherVolumes(key, keptVolumes)
	})
	return group
}

// mountsOnlyOtherVolumes reports whether the slot mounts volumes, but none of the given ones. It returns false for a slot
// without volumes, such as a sidecar.
func (r CopyRules) mountsOnlyOtherVolumes(key record.SlotKey, volumes []string) bool {
	mounted := r.index.Job(key.Job).Spec.BindingVolumes(key.Slot)
	for _, name := range mounted {
		if slices.Contains(volumes, name) {
			return false
		}
	}
	return len(mounted) > 0
}

// A snapshotClass is what volumes need to have in common to be in one snapshot.
type snapshotClass struct {
	engine   string // of the primary
	copyable bool
	mounted  bool
	split    bool // all its slots also mount volumes of other engines
}

// snapshotClassOf classifies a volume for replication. Two volumes can share a snapshot only if their classes are
// equal.
func (r CopyRules) snapshotClassOf(name string) snapshotClass {
	class := snapshotClass{copyable: r.CanCopy(name)}
	primary := r.facts.PrimaryOf(name)
	if primary != nil && !r.facts.LacksPrimary(name) {
		class.engine = primary.Key.Engine
	}

	if slots := r.index.SlotsMounting(name); len(slots) > 0 {
		class.mounted = true
		class.split = r.index.HasSplitVolumes(slots[0]) // either all of these slots are split, or none
	}
	return class
}

// idleGroupOf returns the sorted group of a volume that no job mounts: the volume itself, and the volumes that were
// last used with it. They keep sharing one snapshot, so that a job can later start from consistent copies.
func (r CopyRules) idleGroupOf(name string) []string {
	names := []string{name}
	group := r.recordedDemand(name).Group
	if group == "" {
		return names
	}

	for other := range r.index.Volumes {
		if other == name || r.recordedDemand(other).Group != group {
			continue
		}
		if r.snapshotClassOf(other) != r.snapshotClassOf(name) {
			continue // the two cannot be in one snapshot
		}
		copiedToSameEngines := slices.Equal(r.facts.CopyEngines(other), r.facts.CopyEngines(name))
		if copiedToSameEngines {
			names = append(names, other)
		}
	}

	slices.Sort(names)
	return names
}

// CanCopy reports whether the driver and the options of the named volume let orch read its files.
func (r CopyRules) CanCopy(name string) bool {
	primary := r.facts.PrimaryOf(name)
	return primary == nil || api.Volume{Type: "volume", Driver: primary.Driver, Options: primary.Options}.CanCopy()
}

// NeighbourTask returns one of the group's tasks that another node runs on the given node's engine, or nil. A node can pause and stop only
// its own tasks, so such a task keeps it from replicating or moving the volumes.
func NeighbourTask(w *world.World, group record.VolumeGroup, node api.NodeID, engine string) *record.Assignment {
	for _, key := range group.Slots {
		if w.IsActiveOn(key, engine) && w.AssignmentOf(key).Owner() != node {
			return w.AssignmentOf(key)
		}
	}
	return nil
}

// FailoverSlots lists the group's slots that could restart from copies of its volumes. Only these slots matter when a
// node is chosen.
func (r CopyRules) FailoverSlots(g record.VolumeGroup) []record.SlotKey {
	return slices.DeleteFunc(slices.Clone(g.Slots), func(key record.SlotKey) bool {
		return !canFailOver(r.index.Job(key.Job))
	})
}

// WriterSlots lists the tasks that a node must be able to run in order to store a copy of the group. These are the
// tasks that write to a replicated volume, so that a reader's constraints cannot leave a volume without copies. If no
// task writes, it returns all [CopyRules.FailoverSlots].
func (r CopyRules) WriterSlots(group record.VolumeGroup) []record.SlotKey {
	slots := r.FailoverSlots(group)
	if len(slots) <= 1 {
		return slots
	}

	var replicated []string
	for _, name := range group.Volumes {
		if r.WantedCopies(name) > 0 {
			replicated = append(replicated, name)
		}
	}

	var writers []record.SlotKey
	for _, key := range slots {
		job := r.index.Job(key.Job)
		if slices.ContainsFunc(replicated, job.Spec.WritesVolume) {
			writers = append(writers, key)
		}
	}

	if len(writers) == 0 {
		return slots
	}
	return writers
}

// canFailOver reports whether the job can fail over to volume copies: its tasks may be restarted, and all of their data
// can be replicated. The job may be nil.
func canFailOver(job *record.Job) bool {
	if job == nil || job.Lifecycle().AtMostOnce {
		return false
	}
	if len(job.Spec.Data()) > 0 {
		return false // host directories are not replicated
	}

	const firstSlot = 0
	for _, mount := range job.Spec.NamedVolumes(firstSlot) {
		if mount.CanCopy() {
			continue
		}
		tiesTaskToNode := slices.Contains(job.Spec.BindingVolumes(firstSlot), mount.Source)
		if tiesTaskToNode {
			return false
		}
	}
	return true
}
