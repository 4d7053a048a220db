package index

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// SlotsMounting lists the tasks that must run on the node with the named volume, including those of stopped jobs. It
// leaves out tasks whose volumes are on different nodes, unless that would leave none.
func (x *Index) SlotsMounting(volume string) []record.SlotKey {
	var slots []record.SlotKey
	for _, name := range x.JobsMounting(volume) {
		job := x.Job(name)
		for i := range slotsThatMayMount(job, volume) {
			if slices.Contains(job.Spec.BindingVolumes(i), volume) {
				slots = append(slots, job.Slot(i))
			}
		}
	}

	// A split slot cannot run, and must not block replication or migration for the other slots.
	runnable := slices.DeleteFunc(slices.Clone(slots), x.HasSplitVolumes)
	if len(runnable) == 0 {
		return slots
	}
	return runnable
}

// slotsThatMayMount yields, in ascending order, the job's slots except some that cannot mount the named volume. It spares a job with a
// volume for each task from comparing each volume with each slot.
func slotsThatMayMount(job *record.Job, volume string) iter.Seq[int] {
	isShared := slices.ContainsFunc(job.Spec.Volumes, func(v api.Volume) bool { return v.Source == volume })

	return func(yield func(int) bool) {
		for slot := range job.Spec.Replicas {
			mayMount := isShared || strings.Contains(volume, strconv.Itoa(slot))
			if mayMount && !yield(slot) {
				return
			}
		}
	}
}

// HasSplitVolumes reports whether a task cannot run because no single node has all its volumes. Either the volumes are on
// different Docker engines, or only standby copies remain of one.
func (x *Index) HasSplitVolumes(key record.SlotKey) bool {
	job := x.Job(key.Job)

	var previousEngine string
	for _, name := range job.Spec.BindingVolumes(key.Slot) {
		records := x.Volumes[name]
		if record.LacksPrimary(records) {
			return true
		}

		primary := record.PrimaryOf(records)
		if primary == nil || primary.MayBeEmpty {
			continue
		}
		if previousEngine != "" && primary.Key.Engine != previousEngine {
			return true
		}
		previousEngine = primary.Key.Engine
	}
	return false
}

// HasCopies reports whether an engine has a copy of each volume of a group. It is false for a group without volumes.
func (x *Index) HasCopies(group record.VolumeGroup, engine string) bool {
	if len(group.Volumes) == 0 {
		return false
	}
	for _, name := range group.Volumes {
		if !x.HasCopy(name, engine) {
			return false
		}
	}
	return true
}

// RepresentativeSlot picks which task to name in a hint about a group of tasks that share volumes. It returns a placeholder if
// the group has no tasks.
func (x *Index) RepresentativeSlot(group record.VolumeGroup) record.SlotKey {
	if len(group.Slots) == 0 {
		return record.SlotKey{Job: "JOB"}
	}

	// Prefer a job without a schedule, because a scheduled job has no task between runs.
	for _, slot := range group.Slots {
		job := x.Job(slot.Job)
		if job != nil && !job.Lifecycle().Scheduled {
			return slot
		}
	}
	return group.Slots[0]
}

// CombinedJob is used to find a node with capacity for several tasks that must move together. It returns a synthetic
// job in which one task needs all their resources, host ports and constraints. It also returns that task's index.
func (x *Index) CombinedJob(slots []record.SlotKey) (*record.Job, int) {
	// Start from a copy of the first job, with its requirements reset.
	first := slots[0]
	combined := *x.Job(first.Job)
	combined.Spec.Volumes = nil
	combined.Spec.Ports = nil
	combined.Spec.Resources = api.Resources{}
	combined.Spec.NetworkMode = ""
	combined.Spec.Priority = api.MaxPriority
	combined.Spec.Apart = "" // the tasks may have several groups, which the caller checks

	for _, key := range slots {
		job := x.Job(key.Job)

		// The record format counts even for a job that is not running now.
		combined.Format = max(combined.Format, job.Format)
		if job.WantsSlot(key.Slot) {
			addRequirements(&combined.Spec, &job.Spec)
		}
	}
	return &combined, first.Slot
}

// addRequirements adds the host ports, resources and constraints of one task to a combined spec.
func addRequirements(combined, spec *api.Job) {
	// Use the lowest priority, because every one of the tasks must be able to get its capacity.
	combined.Priority = min(combined.Priority, spec.Priority)
	combined.Ports = append(combined.Ports, spec.HostPorts()...)
	combined.Resources = combined.Resources.Add(spec.Resources)

	for _, rule := range spec.Constraints {
		if !slices.Contains(combined.Constraints, rule) {
			// Clip forces a copy, since the list may still be shared with a stored job.
			combined.Constraints = append(slices.Clip(combined.Constraints), rule)
		}
	}
}
