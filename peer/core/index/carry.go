package index

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// LeadingSlot returns the slot of a load that advice should name. A job with a schedule has no task between its runs.
func (x *Index) LeadingSlot(l record.VolumeGroup) record.SlotKey {
	i := slices.IndexFunc(l.Slots, func(k record.SlotKey) bool { j := x.Jobs[k.Job]; return j != nil && !j.Lifecycle().Scheduled })
	return l.Slots[max(i, 0)]
}

// SlotsMounting lists the slots that a volume binds, also those of stopped jobs. Slots that cannot run, since their volumes have different
// homes, are left out unless there are no others: they must not keep the others from being copied and moved.
func (x *Index) SlotsMounting(volume string) (out []record.SlotKey) {
	for _, name := range x.JobsMounting(volume) {
		j := x.Jobs[name]
		for i := range j.Spec.Replicas {
			if slices.Contains(j.Spec.BindingVolumes(i), volume) {
				out = append(out, j.Slot(i))
			}
		}
	}
	if together := slices.DeleteFunc(slices.Clone(out), x.IsSplit); len(together) > 0 {
		return together
	}
	return out
}

// IsSplit reports whether the volumes of slot k have data at different homes, or one of them has only copies.
func (x *Index) IsSplit(k record.SlotKey) bool {
	engine := ""
	for _, name := range x.Jobs[k.Job].Spec.BindingVolumes(k.Slot) {
		if record.LacksPrimary(x.Volumes[name]) {
			return true
		}
		if used := record.PrimaryOf(x.Volumes[name]); used != nil && !used.MayBeEmpty {
			if engine = cmp.Or(engine, used.Key.Engine); engine != used.Key.Engine {
				return true
			}
		}
	}
	return false
}

// OwnSlots lists the slots that this node has, in a fixed order.
func (x *Index) OwnSlots() (out []record.SlotKey) {
	for k, a := range x.Mine {
		if j := x.Jobs[k.Job]; a.Owner() == x.self && j != nil && !j.Removed && j.Incarnation() == k.Incarnation {
			out = append(out, k)
		}
	}
	slices.SortFunc(out, record.SlotKey.Compare)
	return out
}

// CombinedJob returns a job with one task that takes as much as all the slots.
func (x *Index) CombinedJob(slots []record.SlotKey) (*record.Job, int) {
	first := *x.Jobs[slots[0].Job]
	first.Spec.Volumes, first.Spec.Ports, first.Spec.Resources, first.Spec.NetworkMode = nil, nil, api.Resources{}, ""
	for _, k := range slots {
		j := x.Jobs[k.Job]
		if !j.Wants(k.Slot) {
			continue
		}
		first.Spec.Ports = append(first.Spec.Ports, j.Spec.HostPorts()...)
		first.Spec.Resources = first.Spec.Resources.Add(j.Spec.Resources)
		for _, rule := range j.Spec.Constraints {
			if !slices.Contains(first.Spec.Constraints, rule) {
				first.Spec.Constraints = append(slices.Clip(first.Spec.Constraints), rule)
			}
		}
	}
	return &first, slots[0].Slot
}
