package index

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Volume returns the record of a named volume on one engine, even if it is removed, or nil.
func (x *Index) Volume(k record.VolumeKey) *record.Volume { return x.VolumeRecords[k] }

// VolumesNamed lists the records of the named volume that are not removed, with the primary first. The caller must not change the
// list.
func (x *Index) VolumesNamed(name string) []*record.Volume { return x.Volumes[name] }

// VolumeCreatedAt returns when the volume was created on the engine, in Unix ms, or math.MaxUint64 if there is no such record.
func (x *Index) VolumeCreatedAt(volume, engine string) uint64 {
	if v := x.Volume(record.VolumeKey{Name: volume, Engine: engine}); v != nil {
		return v.Stamp.Major
	}
	return math.MaxUint64
}

// NextVolumeIncarnation returns the incarnation number for a new volume. It is the current time in Unix ms, raised if necessary to exceed
// any existing record with the same key.
func (x *Index) NextVolumeIncarnation(k record.VolumeKey, now time.Time) int64 {
	return int64(record.NextIncarnation(now.UnixMilli(), x.Volume(k)))
}

// HasReplica reports whether an engine has a copy of the named volume.
func (x *Index) HasReplica(volume, engine string) bool {
	v := x.Volume(record.VolumeKey{Name: volume, Engine: engine})
	return v != nil && !v.Removed && v.Replica
}

// ReplicatedVolumes lists the names of the volumes that have copies, or are to have some, sorted.
func (x *Index) ReplicatedVolumes() []string {
	names := map[string]bool{}
	for _, j := range x.Jobs {
		if j.Removed || j.Spec.Copies == 0 {
			continue
		}
		for i := range max(1, j.Spec.Replicas) {
			for _, name := range j.Spec.BindingVolumes(i) {
				names[name] = true
			}
		}
	}

	for name, records := range x.Volumes {
		if slices.ContainsFunc(records, func(v *record.Volume) bool { return v.Replica || v.Demand != nil && v.Demand.Count > 0 }) {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// JobsMounting lists the names of the jobs that mount the named volume, sorted.
func (x *Index) JobsMounting(name string) (out []string) {
	for _, j := range x.SortedJobs() {
		if j.Spec.Mounts(name) {
			out = append(out, j.Spec.Name)
		}
	}
	return out
}

// OthersMount reports whether any slot other than the given one has an unfinished task that mounts the volume on the volume's engine.
func (x *Index) OthersMount(k record.SlotKey, v record.VolumeKey) bool {
	for _, j := range x.Jobs {
		for otherSlot, a := range x.Slots[j.Spec.Name] {
			owner := x.Members[a.Owner()]
			onEngine := owner != nil && owner.Engine == v.Engine
			if otherSlot != k && onEngine && !a.State.Final() && slices.Contains(j.SpecFor(a).BindingVolumes(otherSlot.Slot), v.Name) {
				return true
			}
		}
	}
	return false
}

// OnEachNode reports whether a global job mounts the named volume, so that each node uses its own volume of that name.
func (x *Index) OnEachNode(name string) bool {
	return slices.ContainsFunc(x.JobsMounting(name), func(job string) bool { return x.Jobs[job].Lifecycle().Global })
}

// IsScratch reports whether all the given jobs treat the named volume as scratch space, so that their tasks can start on another node
// without its data. The jobs must mount the volume. It returns false if there are no jobs.
func (x *Index) IsScratch(name string, jobs []string) bool {
	return len(jobs) > 0 && !slices.ContainsFunc(jobs, func(job string) bool {
		// Reduce the spec to the mounts whose data matters, and check whether the volume is among them.
		spec := x.Jobs[job].Spec
		binding := spec.BindingVolumes(0)
		spec.Volumes = slices.DeleteFunc(slices.Clone(spec.Volumes), func(v api.Volume) bool {
			return !v.Anywhere() && !slices.Contains(binding, v.For(0).Source)
		})
		return x.Jobs[job].Lifecycle().Global || spec.Mounts(name)
	})
}

// JobMissedByRemoval returns a job that still needs a removed volume, and that the removing node did not know about. The removal must then
// be undone. If there are several such jobs, it returns the first by name. If there are none, it returns nil.
func (x *Index) JobMissedByRemoval(v *record.Volume) *record.Job {
	// Only a removed volume whose data was in use and still exists can be missed. Copies do not count.
	if !v.Removed || v.Incarnation == 0 || v.Unused || v.Replica {
		return nil
	}

	var first *record.Job
	for _, j := range x.Jobs {
		// A job that lists the volume in RemovedVolumes already knew of the removal.
		sortsFirst := first == nil || j.Spec.Name < first.Spec.Name
		if !j.Removed && sortsFirst && j.Spec.Mounts(v.Key.Name) && !slices.Contains(j.RemovedVolumes, v.Incarnation) {
			first = j
		}
	}
	return first
}

// setVolume replaces a volume record, or deletes it if given nil. It keeps the per-name lists in Volumes up to date.
func (x *Index) setVolume(k record.VolumeKey, v *record.Volume) {
	records := Own(x.Owned, &x.VolumeRecords)
	volumes := Own(x.Owned, &x.Volumes)
	delete(records, k)
	remaining := slices.DeleteFunc(slices.Clone(volumes[k.Name]), func(o *record.Volume) bool { return o.Key == k })
	if v != nil {
		records[k] = v
		if !v.Removed {
			remaining = append(remaining, v)
			slices.SortFunc(remaining, record.PrimaryFirst)
		}
	}

	volumes[k.Name] = remaining
	if len(remaining) == 0 {
		delete(volumes, k.Name)
	}
}
