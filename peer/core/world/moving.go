package world

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// GroupAt returns what leaves a node together with the primary v: the slots that mount it or share a network with
// those, their volumes on the same engine, and so on. Volumes on other engines are sent by their own nodes.
func (w *World) GroupAt(v *record.Volume) record.VolumeGroup {
	return w.GroupFrom(w.SlotsNeeding(v), v.Key.Engine)
}

// GroupFrom is [World.GroupAt] for slots that leave an engine. Slots that share anonymous volumes leave together too.
func (w *World) GroupFrom(slots []record.SlotKey, engine string) record.VolumeGroup {
	g := record.VolumeGroup{Slots: slots}
	add := func(slots ...record.SlotKey) {
		for _, k := range slots {
			if !slices.Contains(g.Slots, k) {
				g.Slots = append(g.Slots, k)
			}
		}
	}
	names := map[string]bool{}
	for i := 0; i < len(g.Slots); i++ { // the list grows
		k := g.Slots[i]
		j := w.Index.Jobs[k.Job]
		for _, name := range j.Spec.BindingVolumes(k.Slot) {
			if primary := w.PrimaryOf(name); primary != nil && primary.Key.Engine == engine && !names[name] {
				names[name] = true
				add(w.SlotsNeeding(primary)...)
			}
		}
		if owner := w.Index.Jobs[j.Spec.NetworkOf()]; owner != nil && !owner.Removed {
			add(owner.NetworkSlot(k.Slot))
		}
		for _, sidecar := range w.SidecarSlots(j, k) {
			add(sidecar)
		}

		add(w.SharersOf(k)...)
		for _, shared := range w.SharedWith(j, k) {
			if shared.Owner.Incarnation != 0 {
				add(shared.Owner)
			}
		}
	}
	slices.SortFunc(g.Slots, record.SlotKey.Compare)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		switch {
		case w.LacksPrimary(name): // the engine has only old data
		case w.HasData(name):
			g.Volumes = append(g.Volumes, name)
		default:
			g.Unmade = append(g.Unmade, name)
		}
	}
	return g
}

// SlotsNeeding lists the slots that the primary v binds, whether they run or not; a job that is scaled to zero counts
// with its first. Slots that cannot run, since their volumes lie apart, count only if there are no others.
func (w *World) SlotsNeeding(v *record.Volume) []record.SlotKey {
	var able, apart []record.SlotKey
	for _, name := range w.Index.JobsMounting(v.Key.Name) {
		j := w.Index.Jobs[name]
		for i := range max(1, j.Spec.Replicas) {
			k := j.Slot(i)
			switch {
			case !slices.Contains(j.Spec.BindingVolumes(i), v.Key.Name):
			case w.Index.IsSplit(k) && !w.IsActiveOn(k, v.Key.Engine): // else an earlier version still writes to v
				apart = append(apart, k)
			default:
				able = append(able, k)
			}
		}
	}
	if len(able) == 0 {
		return apart
	}
	return able
}

// IsActiveOn reports whether slot k has an attempt that has not ended on a node with that engine.
func (w *World) IsActiveOn(k record.SlotKey, engine string) bool {
	a := w.Slots(k)
	return a != nil && !a.State.Final() && w.Node(a.Owner()).Engine() == engine
}

// IsInOnlyRun reports whether slot k of j has a task that must not be stopped, since it runs at most once.
func (w *World) IsInOnlyRun(j *record.Job, k record.SlotKey) bool {
	a := w.Slots(k)
	return j.Lifecycle().AtMostOnce && a != nil && !a.State.Final() && w.Node(a.Owner()).Up()
}

// WhyNotSendable says why the node of the primary v cannot send it to another one, or returns nil.
func (w *World) WhyNotSendable(v *record.Volume) *reason.Reason {
	mounts := []api.Volume{{Type: "volume", Source: v.Key.Name, Driver: v.Driver, Options: v.Options}}
	if v.Driver == "" && w.Index != nil { // earlier releases do not record how they have made a volume
		for _, k := range w.SlotsNeeding(v) {
			mounts = append(mounts, w.Index.Jobs[k.Job].Spec.NamedVolumes(k.Slot)...)
		}
	}
	if slices.ContainsFunc(mounts, func(m api.Volume) bool { return m.Source == v.Key.Name && !m.CanCopy() }) {
		return reason.New(reason.MigratesOnlyLocal)
	}
	if with := w.NodesWith(v); !slices.ContainsFunc(with, func(id api.NodeID) bool { return w.Node(id).CanMigrate() }) {
		return reason.New(reason.ReleaseCannotMigrate, w.NameOf(with[0]))
	}
	return nil
}

// WhyNotMigratable says why not all data of slot k of j can migrate to another node, or returns nil if the table shows
// no obstacle.
func (w *World) WhyNotMigratable(j *record.Job, k record.SlotKey) *reason.Reason {
	return w.whySlotStays(j, k, j.Spec.BindingVolumes(k.Slot), "")
}

// WhyGroupStays says why the group g cannot migrate to the node to, or to any node if that is "". It returns nil if
// the table shows no obstacle.
func (w *World) WhyGroupStays(g record.VolumeGroup, to api.NodeID) *reason.Reason {
	for _, k := range g.Slots {
		if j := w.Index.Jobs[k.Job]; j != nil {
			if why := w.whySlotStays(j, k, g.Volumes, to); why != nil {
				return reason.New(reason.MigratesWith, k, why)
			}
		}
	}
	return nil
}

// whySlotStays says why slot k of j cannot follow these volumes to the node to, which may be "", or returns nil.
func (w *World) whySlotStays(j *record.Job, k record.SlotKey, volumes []string, to api.NodeID) *reason.Reason {
	if w.IsInOnlyRun(j, k) {
		return reason.New(reason.MigratesNoAtMostOnce)
	}
	if pin := w.Pin(j, k); pin != nil && pin.Node != to {
		return reason.New(reason.MigratesNoDirectories)
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := w.PrimaryOf(name); primary != nil && slices.Contains(volumes, name) {
			if why := w.WhyNotSendable(primary); why != nil {
				return why
			}
		}
	}
	return nil
}
