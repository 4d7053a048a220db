package policy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// CopyGroupOf returns the volumes that are replicated and fail over together with the named one, and their slots. It is
// the part of their volume group of which one engine can take a snapshot, so nothing else that a job mounts stops it. It
// has no slots if no job mounts the volume.
func (r ReplicaRules) CopyGroupOf(name string) record.VolumeGroup {
	slots := r.index.SlotsMounting(name)
	if len(slots) == 0 {
		return record.VolumeGroup{Volumes: r.idleGroupOf(name)}
	}

	g := r.facts.GroupOf(slots[0])
	if !slices.Contains(g.Volumes, name) {
		return record.VolumeGroup{Slots: slots, Volumes: []string{name}}
	}

	own := r.sourceOf(name)
	g.Volumes = slices.DeleteFunc(g.Volumes, func(other string) bool { return r.sourceOf(other) != own })
	names := slices.Concat(g.Volumes, g.Unmade)
	g.Slots = slices.DeleteFunc(g.Slots, func(k record.SlotKey) bool {
		mounts := r.index.Jobs[k.Job].Spec.BindingVolumes(k.Slot)
		return len(mounts) > 0 && !slices.ContainsFunc(mounts, func(v string) bool { return slices.Contains(names, v) })
	})
	return g
}

// A source is what volumes need to have in common to be in one snapshot.
type source struct {
	engine   string // of the primary
	copyable bool
	mounted  bool
	split    bool // all its slots also mount volumes of other engines
}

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

// idleGroupOf lists the named volume, which no job mounts, and those that were last used with it, sorted. Their replicas
// go on showing one moment, so that a job can start on them.
func (r ReplicaRules) idleGroupOf(name string) []string {
	names, group := []string{name}, r.keptDemand(name).Group
	if group == "" {
		return names
	}
	for other := range r.index.Volumes {
		together := other != name && r.keptDemand(other).Group == group && r.sourceOf(other) == r.sourceOf(name)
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

// FailoverSlots lists the slots of g that could go on with its replicas. Only they count when a node is chosen.
func (r ReplicaRules) FailoverSlots(g record.VolumeGroup) []record.SlotKey {
	return slices.DeleteFunc(slices.Clone(g.Slots), func(k record.SlotKey) bool {
		return !startsOnReplicas(r.index.Jobs[k.Job])
	})
}

// WriterSlots lists those of [ReplicaRules.FailoverSlots] that write to a volume of g which is to have replicas, or all of them if none
// does. A replica's node has to be able to run only these, so the constraints of a reader cannot leave a volume without replicas.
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

// startsOnReplicas reports whether tasks of j, which may be nil, may start again, and replicas can have all their data.
func startsOnReplicas(j *record.Job) bool {
	if j == nil || j.Lifecycle().AtMostOnce || len(j.Spec.Data()) > 0 {
		return false
	}
	return !slices.ContainsFunc(j.Spec.NamedVolumes(0), func(v api.Volume) bool {
		return !v.CanCopy() && slices.Contains(j.Spec.BindingVolumes(0), v.Source)
	})
}
