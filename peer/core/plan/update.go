package plan

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// failuresToStart is how often a new task that never starts has to fail before its job is rolled back.
const failuresToStart = 2

// planRollback returns the action that restores the job's previous version, or nil if no rollback is due. A job is rolled
// back when more new tasks have failed than it tolerates, unless its data rules that out.
func planRollback(w *world.World, job *record.Job, slots tally) *action.RollBack {
	withinTolerance := len(slots.failedUpdates) <= job.Spec.MayFail(slots.desired)
	if withinTolerance || !job.MayRollBack() || w.DataVerdict(job).State != world.DataUnchanged {
		return nil
	}

	// On the smaller side of a partition, tasks can fail because of the partition alone.
	if !w.SeesHalfOfMembers() && !w.SeesAllDataOf(job) {
		return nil
	}

	previousWorksElsewhere := previousStillWorks(w, job)
	for _, task := range slots.failedUpdates {
		// If the task never started, wait for a second failure: the first may be the fault of its node.
		if task.StartedAt.IsZero() && task.Failures < failuresToStart {
			continue
		}

		// Roll back only to a version that is known to work.
		previousWorkedInThisSlot := task.ReplacedHash == job.Previous.Template
		if previousWorkedInThisSlot || previousWorksElsewhere {
			why := fmt.Sprintf("%s: %s", task.Key, task.Reason)
			return &action.RollBack{Job: job.Spec.Name, ETag: job.ETag, Why: why}
		}
	}
	return nil
}

// isFinalFailedUpdate reports whether a task that will not be restarted has failed in an update that may be rolled back. That is so if it
// has used up its restarts, or is a single worker, for which no old instance keeps running.
func isFinalFailedUpdate(job *record.Job, task *record.Assignment) bool {
	if task.State != api.Failed || task.ReplacedHash == "" || !job.MayRollBack() {
		return false
	}
	return task.RanOutOfAttempts() || task.OldInstance == nil && world.RunsAlone(&job.Spec, nil)
}

// failedPull returns a stand-in for the failed attempt of a single worker's update whose image no node can pull, or nil. There is no real
// attempt, because a node accepts a worker only once it has the image.
func failedPull(w *world.World, job *record.Job, task *record.Assignment) *record.Assignment {
	blocked := w.SlotMemoryOf(task.Key).BlockedMove
	lacksImage := blocked.LacksImage && blocked.Epoch == task.Epoch() && blocked.Hash == job.Hash
	if !lacksImage || task.IsUpToDate(job) || !world.RunsAlone(&job.Spec, task) {
		return nil
	}
	return &record.Assignment{Key: task.Key, Failures: failuresToStart, ReplacedHash: task.LastGood(), Reason: blocked.Why}
}

// previousStillWorks reports whether a healthy task still runs the job's previous version, which shows that a rollback
// would help. The failed tasks cannot always show this: they may have replaced canaries rather than the previous
// version.
func previousStillWorks(w *world.World, job *record.Job) bool {
	previousHash := job.Previous.Template
	if previousHash == job.Hash {
		return false
	}

	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		if task != nil && task.Good() && task.Hash == previousHash {
			return true
		}
	}
	return false
}

// FollowSecrets finds the jobs that this node coordinates and that use outdated secret values. For each, it returns an
// action that writes the current secret versions into the job.
func FollowSecrets(w *world.World) []action.Action {
	if w.Secrets == nil {
		return nil
	}

	var actions []action.Action
	for _, job := range w.Jobs {
		if len(job.Spec.Secrets) == 0 {
			continue
		}
		if w.AuctionInProgress[job.Spec.Name] {
			continue // wait for the auction in progress
		}
		if hasStaleSecrets(w, job) && w.JobDuty(job).IsFirst() {
			actions = append(actions, action.FollowSecrets{Job: job.Spec.Name, ETag: job.ETag})
		}
	}
	return actions
}

// hasStaleSecrets reports whether the job should be updated to the current values of its secrets.
func hasStaleSecrets(w *world.World, job *record.Job) bool {
	current := w.Index.CurrentSecrets(&job.Spec)
	if slices.Equal(current, job.Spec.Secrets) || w.Index.KeepsSecrets(job) {
		return false
	}

	rolledBack := job.Rollback != nil && job.Previous != nil
	if !rolledBack {
		return true
	}

	// Do not recreate the exact version that was rolled back: the job keeps its old values until a secret changes again.
	// If that version had other changes too, the secrets may not be at fault, so the job gets them.
	failedSpec := job.Previous
	updatedSpec := job.Spec
	updatedSpec.Secrets = current
	const restartCount = 0 // compare only the specs
	return updatedSpec.TemplateHash(restartCount) != failedSpec.TemplateHash(restartCount)
}
