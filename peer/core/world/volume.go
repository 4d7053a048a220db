package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A named volume has one record for each container engine that has it. The primary is the one that tasks use; others are
// copies, or old data that tasks have left behind.

// PrimaryOf returns the record of the named volume's primary, which holds the data that tasks must use. It returns nil if the volume does
// not tie tasks to a node.
func (w *World) PrimaryOf(name string) *record.Volume {
	if w.Volumes == nil {
		return nil
	}
	return record.PrimaryOf(w.Volumes(name))
}

// PrimaryFor is like [World.PrimaryOf], but works around records written by version 0.2.0. That version marks every volume with a
// third-party driver as network storage, which has no primary. If the job declares that the volume is local, the primary is taken to be on
// the node where the slot last ran.
func (w *World) PrimaryFor(j *record.Job, k record.SlotKey, name string) *record.Volume {
	primary := w.PrimaryOf(name)
	if primary != nil || w.Volumes == nil || !j.Spec.StaysOnNode(name) {
		return primary
	}

	records, last := w.Volumes(name), w.Slots(k)
	if last == nil || len(records) > 0 && records[0].Priority == record.GivenUp {
		return nil
	}

	owner := w.Node(last.Owner())
	onOwner := func(v *record.Volume) bool {
		return !v.Replica && (v.Node == owner.ID || v.Key.Engine == owner.Engine())
	}
	if i := slices.IndexFunc(records, onOwner); i >= 0 {
		return records[i]
	}
	return nil
}

// LacksPrimary reports whether a user has removed the named volume's primary while copies remain. No task may then start with the volume,
// because it would get an empty volume or outdated data.
func (w *World) LacksPrimary(name string) bool {
	return w.Volumes != nil && record.LacksPrimary(w.Volumes(name))
}

// HasData reports whether the named volume has data that its tasks must keep using. It returns false for a volume not yet created.
func (w *World) HasData(name string) bool {
	primary := w.PrimaryOf(name)
	if primary == nil {
		return w.LacksPrimary(name)
	}

	// A running task may have written to a volume that is still recorded as possibly empty.
	return !primary.MayBeEmpty || slices.ContainsFunc(w.Index.SlotsMounting(name), func(k record.SlotKey) bool {
		a := w.Index.Slot(k)
		return a != nil && a.State == api.Running && w.Node(a.Owner()).Engine() == primary.Key.Engine
	})
}

// NodesWith returns the sorted nodes that use the container engine on which the volume is stored. If there are none, it returns the node
// named in the record, so the list is never empty.
func (w *World) NodesWith(v *record.Volume) (out []api.NodeID) {
	for id, n := range w.Nodes {
		if n.Engine() == v.Key.Engine && !n.Left {
			out = append(out, id)
		}
	}
	if len(out) == 0 {
		return []api.NodeID{v.Node}
	}
	slices.Sort(out)
	return out
}

// NodeOfVolume returns the node that manages the volume. If several nodes share the volume's engine, it returns the first one that is up,
// or simply the first if all are down.
func (w *World) NodeOfVolume(v *record.Volume) api.NodeID {
	nodes := w.NodesWith(v)
	if i := slices.IndexFunc(nodes, func(id api.NodeID) bool { return w.Node(id).Up() }); i >= 0 {
		return nodes[i]
	}
	return nodes[0]
}

// NodeOfEngine returns the node that manages a container engine's volumes, or nil if no node uses the engine anymore.
func (w *World) NodeOfEngine(engine string) *Node {
	nodes := w.NodesWith(&record.Volume{Key: record.VolumeKey{Engine: engine}})
	if nodes[0] == "" { // NodesWith found no node, and fell back to the empty Node field
		return nil
	}
	if i := slices.IndexFunc(nodes, func(id api.NodeID) bool { return w.Node(id).Up() }); i >= 0 {
		return w.Node(nodes[i])
	}
	return w.Node(nodes[0])
}

// IsReachable reports whether any node with access to the volume is up.
func (w *World) IsReachable(v *record.Volume) bool {
	return slices.ContainsFunc(w.NodesWith(v), func(id api.NodeID) bool { return w.Node(id).Up() })
}

// DescribeVolume returns a message for users that names the node which stores the volume.
func (w *World) DescribeVolume(v *record.Volume) *reason.Reason {
	name := cmp.Or(v.NodeName, v.Node.Short())
	if nodes := w.NodesWith(v); !slices.Contains(nodes, v.Node) {
		name = w.NameOf(nodes[0]) // a different node uses the engine now
	}
	return reason.New(reason.HasVolume, name, v.Key.Name)
}

// VolumeNotFound returns the API error for an unknown volume.
func VolumeNotFound(name string) error {
	return api.Errorf(api.VolumeNotFound, "volume %.80q not found", name).WithHint(reason.TryVolumes)
}

// GroupOf returns a slot's volume group: all slots and volumes that must stay on the same node as the slot. It follows shared volumes and
// shared networks transitively.
func (w *World) GroupOf(first record.SlotKey) (group record.VolumeGroup) {
	add := func(k record.SlotKey) {
		if !slices.Contains(group.Slots, k) {
			group.Slots = append(group.Slots, k)
		}
	}

	add(first)
	for i := 0; i < len(group.Slots); i++ { // the list grows
		k := group.Slots[i]
		j := w.Index.Jobs[k.Job]
		if j == nil {
			continue
		}

		for _, name := range j.Spec.BindingVolumes(k.Slot) {
			if slices.Contains(group.Volumes, name) {
				continue
			}
			group.Volumes = append(group.Volumes, name)
			for _, k := range w.Index.SlotsMounting(name) {
				add(k)
			}
		}

		if owner := w.Index.Jobs[j.Spec.NetworkOf()]; owner != nil && !owner.Removed {
			add(owner.NetworkSlot(k.Slot))
		}
		for _, sidecar := range w.SidecarSlots(j, k) {
			add(sidecar)
		}
	}

	slices.SortFunc(group.Slots, record.SlotKey.Compare)

	// List the volumes that have no data yet separately.
	all := slices.Sorted(slices.Values(group.Volumes))
	group.Volumes = nil
	for _, name := range all {
		if w.HasData(name) {
			group.Volumes = append(group.Volumes, name)
		} else {
			group.Unmade = append(group.Unmade, name)
		}
	}
	return group
}

// CanMigrate reports whether the node is up and can send and receive volumes. Nodes of version 0.2.0 cannot.
func (n *Node) CanMigrate() bool { return n.Up() && n.Engine() != "" && n.CanRead(api.FormatThree) }

// IsActiveOn reports whether the slot has an unfinished task on a node that uses the given container engine.
func (w *World) IsActiveOn(k record.SlotKey, engine string) bool {
	a := w.Slots(k)
	return a != nil && !a.State.Final() && w.Node(a.Owner()).Engine() == engine
}
