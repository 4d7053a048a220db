package plan

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// BatchSize returns how many of the job's tasks may be replaced at a time for the given cause.
//
// By default, an update begins with one task, so that a bad version touches no other. It then takes one more at a time for each task
// that has passed its monitoring period, up to half of the job. Ten tasks are thus replaced in batches of 1, 2, 4 and 3.
func BatchSize(w *world.World, job *record.Job, cause world.Cause) int {
	if cause != world.CauseUpdate {
		return job.Spec.Parallelism()
	}
	return BatchSizeAfter(w, job, 0)
}

// BatchSizeAfter returns the [BatchSize] of an update once that many further tasks have passed.
func BatchSizeAfter(w *world.World, job *record.Job, passed int) int {
	if !mayGrowBatches(&job.Spec) {
		return job.Spec.Parallelism()
	}

	var outdated *record.Assignment
	desired := 0
	for slot := range w.DesiredSlots(job) {
		desired++
		task := w.AssignmentOf(job.Slot(slot))
		switch {
		case task == nil:
		case preventsGrowth(w, job, task):
			return 1
		case !task.IsUpToDate(job):
			outdated = task
		case task.Epoch() > 1 && task.IsStable(&job.Spec, w.Now) && !task.BlocksUpdate(job): // a first attempt has replaced nothing
			passed++
		}
	}

	if outdated == nil || job.SpecWithHash(outdated.Hash) == &job.Spec { // the tasks only move or restart
		return 1
	}
	return max(1, min(passed+1, desired/2))
}

// mayGrowBatches reports whether the job has the default pace, and each of its old tasks can keep serving beside its successor.
func mayGrowBatches(spec *api.Job) bool {
	usesHostPorts := len(spec.HostPorts()) > 0 || slices.Contains(spec.HostNamespaces, "network")
	return spec.MaxParallel == 0 && !spec.StopFirst() && !usesHostPorts && spec.Update.Canary == 0
}

// preventsGrowth reports whether the task shows that the update has to go on one task at a time.
func preventsGrowth(w *world.World, job *record.Job, task *record.Assignment) bool {
	// An anonymous volume is data, and sidecars are down until they have followed their task.
	if task.AnonymousVolumes != "" || task.OwnsNetwork {
		return true
	}

	if !task.IsUpToDate(job) {
		overlap := w.SlotMemoryOf(task.Key).Overlap
		return overlap.WaitsAlone && overlap.Epoch == task.Epoch() && overlap.Hash == job.Hash
	}
	isFailing := task.State == api.Failed || task.RestartPending() || task.Restarts > 0 || task.Failures > 0
	return isFailing || task.StopFirst
}
