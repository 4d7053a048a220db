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

// HasCopy reports whether an engine has a copy of the named volume.
func (x *Index) HasCopy(volume, engine string) bool {
	v := x.Volume(record.VolumeKey{Name: volume, Engine: engine})
	return v != nil && !v.Removed && v.Copy
}

// ReplicatedVolumes lists the names of the volumes that have copies, or are to have some, sorted.
func (x *Index) ReplicatedVolumes() []string {
	names := map[string]bool{}
	for job := range x.With(Copies).Values() {
		// The first slot counts even if the job is scaled to zero.
		slotCount := max(1, job.Spec.Replicas)
		for slot := range slotCount {
			for _, name := range job.Spec.BindingVolumes(slot) {
				names[name] = true
			}
		}
	}

	for name, records := range x.Volumes {
		if slices.ContainsFunc(records, isReplicated) {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// isReplicated reports whether the volume is a copy, or a primary that should have copies.
func isReplicated(volume *record.Volume) bool {
	if volume.Copy {
		return true
	}
	return volume.CopyDemand != nil && volume.CopyDemand.Count > 0
}

// JobsMounting lists the names of the jobs that mount the named volume, sorted.
func (x *Index) JobsMounting(name string) (out []string) {
	for _, job := range x.jobsThatMayUse(name) {
		if job.Spec.Mounts(name) {
			out = append(out, job.Spec.Name)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// JobsWithSource lists the names of the jobs that may mount the named volume or host path.
func (x *Index) JobsWithSource(source string) (names []string) {
	for _, job := range x.jobsThatMayUse(source) {
		names = append(names, job.Spec.Name)
	}
	return names
}

// jobsThatMayUse lists the jobs that name the volume, or have a template that may match it.
func (x *Index) jobsThatMayUse(volume string) []*record.Job {
	return append(x.Find(byVolume, volume), x.Find(byVolume, templatedVolume)...)
}

// IsMountedByOthers reports whether an unfinished task mounts the volume on the Docker engine that stores it. The task in the
// slot except is ignored.
func (x *Index) IsMountedByOthers(except record.SlotKey, volume record.VolumeKey) bool {
	for name := range x.UnfinishedJobs() {
		job := x.Job(name)
		if job == nil {
			continue
		}

		for key, task := range x.Slots.Get(job.Spec.Name) {
			if key == except || task.State.Final() {
				continue
			}
			node := x.Members[task.Owner()]
			if node == nil || node.Engine != volume.Engine {
				continue
			}

			mounted := job.SpecOfTask(task).BindingVolumes(key.Slot)
			if slices.Contains(mounted, volume.Name) {
				return true
			}
		}
	}
	return false
}

// IsMountedByGlobalJob reports whether a global job mounts the named volume, so that each node uses its own volume of that name.
func (x *Index) IsMountedByGlobalJob(name string) bool {
	return slices.ContainsFunc(x.JobsMounting(name), func(job string) bool { return x.Job(job).Lifecycle().Global })
}

// IsScratch reports whether all the given jobs treat the named volume as scratch space, so that their tasks can start on another node
// without its data. The jobs must mount the volume. It returns false if there are no jobs.
func (x *Index) IsScratch(name string, jobs []string) bool {
	if len(jobs) == 0 {
		return false
	}
	for _, job := range jobs {
		if needsVolumeData(x.Job(job), name) {
			return false
		}
	}
	return true
}

// needsVolumeData reports whether a job that mounts the named volume needs its data, as opposed to using it as
// temporary space.
func needsVolumeData(job *record.Job, name string) bool {
	if job.Lifecycle().Global {
		return true
	}

	// Collect the mounts whose data matters. The first slot stands for all slots.
	const firstSlot = 0
	binding := job.Spec.BindingVolumes(firstSlot)
	var dataMounts []api.Volume
	for _, mount := range job.Spec.Volumes {
		bindsToNode := slices.Contains(binding, mount.For(firstSlot).Source)
		if bindsToNode || mount.Anywhere() {
			dataMounts = append(dataMounts, mount)
		}
	}

	// Look for the volume in a copy of the spec that has only those mounts.
	spec := job.Spec
	spec.Volumes = dataMounts
	return spec.Mounts(name)
}

// JobMissedByRemoval detects that a volume was removed by a node that did not know about a job which needs it. Such a
// removal must be undone. It returns the first such job by name, or nil.
func (x *Index) JobMissedByRemoval(volume *record.Volume) *record.Job {
	if !volume.Removed {
		return nil
	}
	if volume.Unused || volume.Copy {
		return nil // no task was using the data
	}
	if volume.Incarnation == 0 {
		return nil // the data is already deleted, or orch did not create the volume
	}

	for _, name := range x.JobsMounting(volume.Key.Name) {
		job := x.Job(name)
		knewOfRemoval := slices.Contains(job.RemovedVolumes, volume.Incarnation)
		if !knewOfRemoval {
			return job
		}
	}
	return nil
}

// setVolume replaces a volume record, or deletes it if given nil. It keeps the per-name lists in Volumes up to date.
func (x *Index) setVolume(key record.VolumeKey, volume *record.Volume) {
	records := Writable(x.Owned, &x.VolumeRecords)
	if volume == nil {
		delete(records, key)
	} else {
		records[key] = volume
	}

	// Replace the record in a copy of the list, since read-only views may share the original.
	byName := Writable(x.Owned, &x.Volumes)
	list := slices.Clone(byName[key.Name])
	list = slices.DeleteFunc(list, func(other *record.Volume) bool { return other.Key == key })
	if volume.Exists() {
		list = append(list, volume)
		slices.SortFunc(list, record.PrimaryFirst)
	}

	if len(list) == 0 {
		delete(byName, key.Name)
		return
	}
	byName[key.Name] = list
}
