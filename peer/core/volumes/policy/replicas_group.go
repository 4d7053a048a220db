package policy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// CopyGroupOf returns the volumes that replicate and fail over together with the named volume, and the slots that use them. It includes
// only the part of the volume group that one engine can snapshot, so a job's other mounts cannot block replication. The result has no slots
// if no job mounts the volume.
func (r ReplicaRules) CopyGroupOf(name string) record.VolumeGroup {
	slots := r.index.SlotsMounting(name)
	if len(slots) == 0 {
		return record.VolumeGroup{Volumes: r.idleGroupOf(name)}
	}

	group := r.facts.GroupOf(slots[0])
	if !slices.Contains(group.Volumes, name) { // the volume has no data yet
		return record.VolumeGroup{Slots: slots, Volumes: []string{name}}
	}

	own := r.sourceOf(name)
	group.Volumes = slices.DeleteFunc(group.Volumes, func(other string) bool { return r.sourceOf(other) != own })

	// Drop the slots that mount only excluded volumes. Slots without volumes, such as sidecars, stay.
	names := slices.Concat(group.Volumes, group.Unmade)
	group.Slots = slices.DeleteFunc(group.Slots, func(k record.SlotKey) bool {
		mounts := r.index.Jobs[k.Job].Spec.BindingVolumes(k.Slot)
		return len(mounts) > 0 && !slices.ContainsFunc(mounts, func(v string) bool { return slices.Contains(names, v) })
	})
	return group
}

// A source is what volumes need to have in common to be in one snapshot.
type source struct {
	engine   string // of the primary
	copyable bool
	mounted  bool
	split    bool // all its slots also mount volumes of other engines
}

// sourceOf returns the properties that decide which other volumes can share a snapshot with the named volume.
func (r ReplicaRules) sourceOf(name string) source {
	s := source{copyable: r.CanCopy(name)}
	if primary := r.facts.PrimaryOf(name); primary != nil && !r.facts.LacksPrimary(name) {
		s.engine = primary.Key.Engine
	}
	if slots := r.index.SlotsMounting(name); len(slots) > 0 {
		s.mounted, s.split = true, r.index.IsSplit(slots[0])
	}
	return s
}

// idleGroupOf returns the sorted group of a volume that no job mounts: the volume itself, and the volumes that were last used with it. They
// keep sharing one snapshot, so that a job can later start from consistent copies.
func (r ReplicaRules) idleGroupOf(name string) []string {
	names, group := []string{name}, r.recordedDemand(name).Group
	if group == "" {
		return names
	}
	for other := range r.index.Volumes {
		together := other != name && r.recordedDemand(other).Group == group && r.sourceOf(other) == r.sourceOf(name)
		if together && slices.Equal(r.facts.ReplicaEngines(other), r.facts.ReplicaEngines(name)) {
			names = append(names, other)
		}
	}
	slices.Sort(names)
	return names
}

// CanCopy reports whether the driver and the options of the named volume let orch read its files.
func (r ReplicaRules) CanCopy(name string) bool {
	primary := r.facts.PrimaryOf(name)
	return primary == nil || api.Volume{Type: "volume", Driver: primary.Driver, Options: primary.Options}.CanCopy()
}

// FailoverSlots lists the group's slots that could restart from copies of its volumes. Only these slots matter when a node is chosen.
func (r ReplicaRules) FailoverSlots(g record.VolumeGroup) []record.SlotKey {
	return slices.DeleteFunc(slices.Clone(g.Slots), func(k record.SlotKey) bool {
		return !startsOnReplicas(r.index.Jobs[k.Job])
	})
}

// WriterSlots lists the [ReplicaRules.FailoverSlots] that write to one of the group's replicated volumes, or all failover slots if none
// writes. A node that stores a copy only has to be able to run these slots, so a reader's constraints cannot leave a volume without copies.
func (r ReplicaRules) WriterSlots(g record.VolumeGroup) []record.SlotKey {
	all := r.FailoverSlots(g)
	if len(all) < 2 {
		return all
	}

	replicated := slices.DeleteFunc(slices.Clone(g.Volumes), func(name string) bool { return r.Wanted(name) == 0 })
	writers := slices.DeleteFunc(slices.Clone(all), func(k record.SlotKey) bool {
		return !slices.ContainsFunc(replicated, r.index.Jobs[k.Job].Spec.WritesVolume)
	})
	if len(writers) == 0 {
		return all
	}
	return writers
}

// startsOnReplicas reports whether the job can fail over to volume copies: its tasks may be restarted, and all of their data can be
// replicated. The job may be nil.
func startsOnReplicas(j *record.Job) bool {
	if j == nil || j.Lifecycle().AtMostOnce || len(j.Spec.Data()) > 0 {
		return false
	}
	return !slices.ContainsFunc(j.Spec.NamedVolumes(0), func(v api.Volume) bool {
		return !v.CanCopy() && slices.Contains(j.Spec.BindingVolumes(0), v.Source)
	})
}
