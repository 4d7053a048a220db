package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A new image may convert its data for good. An automatic rollback therefore starts the previous image only if the new one has written to
// none of the data that both versions mount. Each task's node finds that out with a [record.DataCheck].

// DataState says what is known about the writes of a job's new image. A job has the greatest state among its tasks.
type DataState int

// The states of data. Only the first allows an automatic rollback.
const (
	DataUnchanged DataState = iota // the new image has written nothing, or that does not matter
	DataUndecided                  // the answer is due soon: a task is starting, restarting or being checked
	DataInUse                      // a task keeps running on the data, so it cannot be checked
	DataChanged                    // a file has changed, or that cannot be ruled out
)

// A DataVerdict is a [DataState] with its explanation. Why is nil for the first two states.
type DataVerdict struct {
	State DataState
	Why   *reason.Reason
}

// DataVerdict says whether the job's data allows an automatic rollback. A stopped job gets the verdict of its last tasks.
func (w *World) DataVerdict(job *record.Job) (verdict DataVerdict) {
	if !job.RollbackDependsOnData() {
		return verdict
	}
	if job.Stopped {
		started := *job
		started.Stopped = false
		job = &started
	}

	// A rollback also replaces the tasks whose update has succeeded, so every slot counts.
	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		if task == nil {
			continue
		}
		if own := w.dataVerdictOf(job, task); own.State > verdict.State {
			verdict = own
		}
	}
	return verdict
}

// dataVerdictOf is [World.DataVerdict] for one task.
func (w *World) dataVerdictOf(job *record.Job, task *record.Assignment) DataVerdict {
	if !task.MayHaveChangedData(job) {
		if w.isAboutToUseData(job, task) {
			return DataVerdict{State: DataUndecided}
		}
		return DataVerdict{}
	}

	check := task.DataCheck
	switch {
	case check.File != "":
		return DataVerdict{DataChanged, reason.New("the data of %s has changed during the update, as at %q", task.Key, check.File)}
	case check.Error != "":
		return DataVerdict{DataChanged, reason.New("the data of %s could not be checked for changes (%s)", task.Key, check.Error)}
	case !check.IsDue() || !w.Node(task.Owner()).Up() || w.isCheckOverdue(job, task):
		return DataVerdict{DataChanged, reason.New("the new image has run on the data of %s, which cannot be checked for changes", task.Key)}
	case task.AwaitsResource() || w.keepsRunning(job, task):
		return DataVerdict{DataInUse, reason.New("%s uses its data with the new image", task.Key)}
	}
	return DataVerdict{State: DataUndecided}
}

// keepsRunning reports whether the task has run for its monitoring period, and is not in a series of crashes that will fail its update.
func (w *World) keepsRunning(job *record.Job, task *record.Assignment) bool {
	isCrashing := task.ReplacedHash != "" && !task.Crashes.Last.IsZero()
	return task.State == api.Running && !isCrashing && w.Now.Sub(task.StartedAt) >= job.Spec.Monitor()
}

// isAboutToUseData reports whether the task may start the new image on old data before a rollback reaches its node.
func (w *World) isAboutToUseData(job *record.Job, task *record.Assignment) bool {
	isStarting := task.Hash == job.Hash && task.State.Live() && task.StartedAt.IsZero() && !task.AwaitsResource()
	return isStarting && w.Node(task.Owner()).Up() && slices.ContainsFunc(w.Storage(job, task.Key), job.Spec.IsData)
}

// isCheckOverdue reports whether the node of an ended attempt has had ample time to stop its container and check its data.
func (w *World) isCheckOverdue(job *record.Job, task *record.Assignment) bool {
	limit := 2 * (record.DataCheckLimit + time.Duration(job.Spec.StopTimeout))
	return task.State.Final() && w.Now.Sub(w.SlotChangedAt(task.Key)) > limit
}

// AwaitsDataVerdict reports whether the attempt, which may be nil, is a failed update that must not be repeated yet. The next attempt would
// use the data again before the check has decided about a rollback.
func (w *World) AwaitsDataVerdict(job *record.Job, task *record.Assignment) bool {
	isFailedUpdate := task != nil && task.State == api.Failed && task.Hash == job.Hash && task.ReplacedHash != ""
	return isFailedUpdate && job.MayRollBack() && w.DataVerdict(job).State == DataUndecided
}
