package index

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// SlotsMounting lists the slots that must run on the node with the named volume, including slots of stopped jobs.
//
// A slot whose volumes are split across engines cannot run, and must not block replication or migration for the other slots. Such slots
// are returned only if there are no others.
func (x *Index) SlotsMounting(volume string) (out []record.SlotKey) {
	for _, name := range x.JobsMounting(volume) {
		j := x.Jobs[name]
		for i := range j.Spec.Replicas {
			if slices.Contains(j.Spec.BindingVolumes(i), volume) {
				out = append(out, j.Slot(i))
			}
		}
	}

	if runnable := slices.DeleteFunc(slices.Clone(out), x.IsSplit); len(runnable) > 0 {
		return runnable
	}
	return out
}

// IsSplit reports whether no node has all the volumes that the slot needs. Either their primaries are on different engines, or one volume
// has copies but no primary.
func (x *Index) IsSplit(k record.SlotKey) bool {
	engine := ""
	for _, name := range x.Jobs[k.Job].Spec.BindingVolumes(k.Slot) {
		if record.LacksPrimary(x.Volumes[name]) {
			return true
		}
		if primary := record.PrimaryOf(x.Volumes[name]); primary != nil && !primary.MayBeEmpty {
			engine = cmp.Or(engine, primary.Key.Engine)
			if engine != primary.Key.Engine {
				return true
			}
		}
	}
	return false
}

// HasReplicas reports whether an engine has a copy of each volume of a group. It is false for a group without volumes.
func (x *Index) HasReplicas(g record.VolumeGroup, engine string) bool {
	return len(g.Volumes) > 0 && !slices.ContainsFunc(g.Volumes, func(name string) bool { return !x.HasReplica(name, engine) })
}

// LeadingSlot picks the slot that represents a volume group in hints for users. It prefers the first slot of an unscheduled job, because
// a scheduled job has no task between runs. It returns a placeholder if the group has no slots.
func (x *Index) LeadingSlot(g record.VolumeGroup) record.SlotKey {
	if len(g.Slots) == 0 {
		return record.SlotKey{Job: "JOB"}
	}
	i := slices.IndexFunc(g.Slots, func(k record.SlotKey) bool { j := x.Jobs[k.Job]; return j != nil && !j.Lifecycle().Scheduled })
	return g.Slots[max(i, 0)]
}

// CombinedJob returns a synthetic job whose task needs the combined resources, host ports and constraints of the given slots, along with
// that task's index. Auctioning the task finds a node with capacity for a whole volume group.
func (x *Index) CombinedJob(slots []record.SlotKey) (*record.Job, int) {
	combined := *x.Jobs[slots[0].Job]
	combined.Spec.Volumes = nil
	combined.Spec.Ports = nil
	combined.Spec.Resources = api.Resources{}
	combined.Spec.NetworkMode = ""
	combined.Spec.Priority = api.MaxPriority
	for _, k := range slots {
		j := x.Jobs[k.Job]
		combined.Format = max(combined.Format, j.Format) // also of a job that does not run now
		if !j.Wants(k.Slot) {
			continue
		}

		// Use the lowest priority, because every one of the tasks must be able to get its capacity.
		combined.Spec.Priority = min(combined.Spec.Priority, j.Spec.Priority)
		combined.Spec.Ports = append(combined.Spec.Ports, j.Spec.HostPorts()...)
		combined.Spec.Resources = combined.Spec.Resources.Add(j.Spec.Resources)
		for _, rule := range j.Spec.Constraints {
			if !slices.Contains(combined.Spec.Constraints, rule) {
				combined.Spec.Constraints = append(slices.Clip(combined.Spec.Constraints), rule)
			}
		}
	}
	return &combined, slots[0].Slot
}
