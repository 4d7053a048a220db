package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A named volume has one record for each container engine that has it. The primary is the one that tasks use; others are
// replicas, or old data that tasks have left behind.

// PrimaryOf returns the record of the named volume that tasks have to use, or nil if the volume binds them to no node.
func (w *World) PrimaryOf(name string) *record.Volume {
	if w.Volumes == nil {
		return nil
	}
	return record.PrimaryOf(w.Volumes(name))
}

// PrimaryFor is like [World.PrimaryOf] for slot k of j, but corrects nodes of version 0.2.0. Those record the data of
// every volume driver but Docker's own as being on the network. If j says that the volume stays on its node, the primary is
// where the task ran last.
func (w *World) PrimaryFor(j *record.Job, k record.SlotKey, name string) *record.Volume {
	primary := w.PrimaryOf(name)
	if primary != nil || w.Volumes == nil || !j.Spec.StaysOnNode(name) {
		return primary
	}

	records, last := w.Volumes(name), w.Slots(k)
	if last == nil || len(records) > 0 && records[0].Priority == record.GivenUp {
		return nil
	}

	on := w.Node(last.Owner())
	onOwner := func(v *record.Volume) bool { return !v.Replica && (v.Node == on.ID || v.Key.Engine == on.Engine()) }
	if i := slices.IndexFunc(records, onOwner); i >= 0 {
		return records[i]
	}
	return nil
}

// LacksPrimary reports whether the named volume has replicas although a user has removed its primary. No task starts with
// the volume then, neither with an empty one nor with data that tasks left long ago.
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

// NodesWith lists the nodes that use the engine of the volume v, sorted, or the node that wrote the record if there is
// none. The list is never empty.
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

// NodeOfVolume returns the node that looks after the volume v. Of several nodes that share its engine, that is the first
// one that is up, or else the first.
func (w *World) NodeOfVolume(v *record.Volume) api.NodeID {
	with := w.NodesWith(v)
	if i := slices.IndexFunc(with, func(id api.NodeID) bool { return w.Node(id).Up() }); i >= 0 {
		return with[i]
	}
	return with[0]
}

// NodeOfEngine returns the node that looks after the volumes of a container engine, or nil if no node uses that engine any
// more.
func (w *World) NodeOfEngine(engine string) *Node {
	with := w.NodesWith(&record.Volume{Key: record.VolumeKey{Engine: engine}})
	if with[0] == "" {
		return nil
	}
	if i := slices.IndexFunc(with, func(id api.NodeID) bool { return w.Node(id).Up() }); i >= 0 {
		return w.Node(with[i])
	}
	return w.Node(with[0])
}

// IsReachable reports whether a node that has the volume v is up.
func (w *World) IsReachable(v *record.Volume) bool {
	return slices.ContainsFunc(w.NodesWith(v), func(id api.NodeID) bool { return w.Node(id).Up() })
}

// DescribeVolume says, for users, which node has the volume v.
func (w *World) DescribeVolume(v *record.Volume) *reason.Reason {
	name := cmp.Or(v.NodeName, v.Node.Short())
	if with := w.NodesWith(v); !slices.Contains(with, v.Node) {
		name = w.NameOf(with[0]) // the engine has got another node since
	}
	return reason.New(reason.HasVolume, name, v.Key.Name)
}

// VolumeNotFound returns the error that there is no volume of that name.
func VolumeNotFound(name string) error {
	return api.Errorf(api.VolumeNotFound, "volume %.80q not found", name).WithHint(reason.TryVolumes)
}

// GroupOf returns the volume group of a slot: the slots and volumes that have to move with it. Those are its volumes, the
// slots that mount one of them or share its network, their volumes, and so on.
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

// IsActiveOn reports whether slot k has an attempt that has not ended on a node with that engine.
func (w *World) IsActiveOn(k record.SlotKey, engine string) bool {
	a := w.Slots(k)
	return a != nil && !a.State.Final() && w.Node(a.Owner()).Engine() == engine
}
