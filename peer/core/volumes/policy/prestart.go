package policy

// This file decides whether a pre_start step may run beside its service. A deploy stops the service for a step that writes to its data,
// but the step's job can outlast the deploy, and be started again.

import (
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// StepWrites returns a volume or directory to which both a pre_start step and its service write, or "". Storage is that of the service's
// first task, since only a task shows the volumes that its image declares.
func StepWrites(step, service api.Job, storage []api.Storage) string {
	if data := step.BothWrite(service); data != "" {
		return data
	}

	for _, mount := range storage {
		isWritableImageVolume := mount.Declared && !mount.ReadOnly
		if isWritableImageVolume && step.Keeps(mount) { // the step would reuse this volume
			return mount.Path
		}
	}
	return ""
}

// LeftoverStep returns a stored step with its bind mounts as data again. A deploy marks them as scratch, so that they do not pin the step.
func LeftoverStep(step api.Job) api.Job {
	step.Scratch = slices.DeleteFunc(slices.Clone(step.Scratch), func(dir string) bool {
		return slices.ContainsFunc(step.Volumes, func(mount api.Volume) bool { return mount.OfNode() && mount.Target == dir })
	})
	return step
}

// DataBlockingStep returns the data that a pre_start step would write while its service uses it, or "" if the step may start.
func DataBlockingStep(w *world.World, step *api.Job) string {
	service := w.Index.Job(step.Labels[api.LabelPreStartOf])
	if service == nil || service.Spec.Project() != step.Project() {
		return ""
	}
	if step.Attended && len(step.Volumes) == 0 {
		return "" // such a step only fetches an image
	}

	versions := versionsInUse(w, service)
	if len(versions) == 0 {
		return ""
	}

	// A deploy in progress has decided by the user's own scratch paths whether to stop the service.
	spec := *step
	if !isBeingDeployed(w, step) {
		spec = LeftoverStep(spec)
	}

	var storage []api.Storage
	if !service.Lifecycle().Global {
		storage = w.Storage(service.VersionForSlot(0), service.Slot(0))
	}
	for _, version := range versions {
		if data := StepWrites(spec, *version, storage); data != "" {
			return data
		}
	}
	return ""
}

// MayBeStoppingFor reports whether a deploy may have stopped the service of a blocked step, although this node still sees it running.
func MayBeStoppingFor(w *world.World, step *api.Job) bool {
	service := w.Index.Job(step.Labels[api.LabelPreStartOf])
	stoppedVersion, _ := strconv.ParseUint(step.Labels[api.LabelPreStartStops], 10, 64) // 0 if no deploy has stopped the service
	return service.Version() < stoppedVersion || isBeingDeployed(w, step)
}

func isBeingDeployed(w *world.World, job *api.Job) bool {
	return w.Index.ProjectLocks[job.Labels[api.LabelProject]].Held(w.Now)
}

// versionsInUse returns the known specifications in which tasks of the job run, or will start by themselves.
func versionsInUse(w *world.World, job *record.Job) (versions []*api.Job) {
	var hashes []string
	for key, task := range w.Index.Slots.Get(job.Spec.Name) {
		// A deploy waits until its stopped service has exited, but this node may learn of other nodes' tasks later.
		if key.Incarnation != job.Incarnation() || !job.ShouldRun() && task.Owner() != w.Self {
			continue
		}
		if !task.State.Final() && task.Accepted() {
			hashes = append(hashes, task.Hash)
		}
		if task.OldInstance != nil && job.ShouldRun() {
			hashes = append(hashes, task.OldInstance.Hash)
		}
	}
	versions = w.Index.VersionsWithHashes(job, job.Incarnation(), hashes).Versions

	// A deploy does not stop a batch job that is between runs.
	if job.Lifecycle().Batch {
		return versions
	}
	for slot := range w.DesiredSlots(job) {
		if task := w.Index.Slot(job.Slot(slot)); task == nil || !task.WillNotRestart(job) {
			return append(versions, &job.Spec)
		}
	}
	return versions
}
