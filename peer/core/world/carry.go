package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// CanMigrate reports whether a node can send and receive volumes. Those of the second release cannot.
func (n *Node) CanMigrate() bool { return n.Up() && n.Engine() != "" && n.CanRead(api.FormatThree) }

// WhyNotMigratable says why the volumes of slot k of j cannot be copied to another node, as far as the table tells, or nil.
func (w *World) WhyNotMigratable(j *record.Job, k record.SlotKey) *reason.Reason {
	if j.Lifecycle().AtMostOnce {
		return reason.New(reason.MigratesNoAtMostOnce)
	}
	if w.Pin(j, k) != nil {
		return reason.New(reason.MigratesNoDirectories)
	}
	for _, v := range j.Spec.NamedVolumes(k.Slot) {
		c := w.PrimaryOf(v.Source)
		if c == nil {
			continue
		}
		if !(api.Volume{Type: "volume", Driver: c.Driver, Options: c.Options}).CanCopy() || !v.CanCopy() {
			return reason.New(reason.MigratesOnlyLocal)
		}
		if with := w.NodesWith(c); !slices.ContainsFunc(with, func(id api.NodeID) bool { return w.Node(id).CanMigrate() }) {
			return reason.New(reason.ReleaseCannotMigrate, w.NameOf(with[0]))
		}
	}
	return nil
}

// GroupOf returns what moves with a slot: other slots that mount its volumes or share its network, and so on.
func (w *World) GroupOf(first record.SlotKey) (l record.VolumeGroup) {
	add := func(k record.SlotKey) {
		if !slices.Contains(l.Slots, k) {
			l.Slots = append(l.Slots, k)
		}
	}
	add(first)
	for i := 0; i < len(l.Slots); i++ { // the list grows
		k := l.Slots[i]
		j := w.Index.Jobs[k.Job]
		if j == nil {
			continue
		}
		for _, name := range j.Spec.BindingVolumes(k.Slot) {
			if slices.Contains(l.Volumes, name) {
				continue
			}
			l.Volumes = append(l.Volumes, name)
			for _, k := range w.Index.SlotsMounting(name) {
				add(k)
			}
		}
		if lender := w.Index.Jobs[j.Spec.NetworkOf()]; lender != nil {
			add(lender.NetworkSlot(k.Slot))
		}
		for _, guest := range w.SidecarSlots(j, k) {
			add(guest)
		}
	}
	slices.SortFunc(l.Slots, record.SlotKey.Compare)
	all := slices.Sorted(slices.Values(l.Volumes))
	l.Volumes = nil
	for _, name := range all {
		if w.HasData(name) {
			l.Volumes = append(l.Volumes, name)
		} else {
			l.Unmade = append(l.Unmade, name)
		}
	}
	return l
}

// HasData reports whether there are data of a volume that tasks are to go on with.
func (w *World) HasData(name string) bool {
	used := w.PrimaryOf(name)
	if used == nil {
		return w.LacksPrimary(name)
	}
	return !used.MayBeEmpty || slices.ContainsFunc(w.Index.SlotsMounting(name), func(k record.SlotKey) bool {
		a := w.Index.Slot(k)
		return a != nil && a.State == api.Running && w.Node(a.Owner()).Engine() == used.Key.Engine
	})
}

// NodeOfVolume returns the node that looks after a copy, if several share an engine.
func (w *World) NodeOfVolume(v *record.Volume) api.NodeID {
	with := w.NodesWith(v)
	if i := slices.IndexFunc(with, func(id api.NodeID) bool { return w.Node(id).Up() }); i >= 0 {
		return with[i]
	}
	return with[0]
}

// MovesTo returns the node to which a user moves slot k of j with its volumes, or "".
func (w *World) MovesTo(j *record.Job, k record.SlotKey) api.NodeID {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if used := w.PrimaryOf(name); used != nil && used.MigrateTo != "" {
			return used.MigrateTo
		}
	}
	return ""
}
