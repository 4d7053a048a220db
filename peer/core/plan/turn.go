package plan

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file gives planned replacements their places in the queue.

// TurnUpdates returns the changes that the caller must apply to the turns in w.Memory before it builds the queue. A zero
// value deletes a turn. The optional turns are those of the mover, and last while their tasks are settled.
func TurnUpdates(w *world.World, optional map[record.SlotKey]world.Turn) map[record.SlotKey]world.Turn {
	updates := map[record.SlotKey]world.Turn{}
	for key, turn := range optional {
		job := w.Job(key.Job)
		if job != nil && job.WantsSlot(key.Slot) && w.IsSettled(job, key) && w.AssignmentOf(key).Epoch() == turn.Epoch {
			updates[key] = turn
		}
	}
	for _, job := range w.Jobs {
		addTurns(w, job, updates)
	}

	for key, memory := range w.Memory {
		stored := &memory.Turn
		if stored.Cause == 0 {
			continue
		}

		// An unchanged turn keeps its age and its seat.
		turn := updates[key]
		sameReplacement := turn.Cause == stored.Cause && turn.Epoch == stored.Epoch && turn.Hash == stored.Hash
		if sameReplacement && turn.Behind == stored.Behind && turn.To == stored.To {
			delete(updates, key)
		} else {
			updates[key] = turn
		}
	}
	return updates
}

// addTurns adds a turn for each of the job's replacements that may begin now, and for each move that waits for another task.
func addTurns(w *world.World, job *record.Job, turns map[record.SlotKey]world.Turn) {
	paces := map[world.Cause]pace{}
	queued := 0
	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		cause, begun := plannedCause(w, job, task)
		if cause == 0 {
			continue
		}

		turn := world.Turn{Cause: cause, Epoch: task.Epoch(), Hash: job.HashFor(slot), Place: world.Vacancy{Since: w.Now}}
		if begun {
			turns[task.Key] = turn
			continue
		}

		if _, known := paces[cause]; !known {
			paces[cause] = paceOf(w, job, cause)
		}
		ahead := paces[cause].ahead(w, job, replacement{task: task, cause: cause})
		if len(ahead)+queued < paces[cause].limit {
			queued++
			turns[task.Key] = turn
		} else if len(ahead) > 0 && cause != world.CauseUpdate {
			turn.Behind = ahead[0]
			turns[task.Key] = turn
		}
	}
}

// plannedCause returns the cause of the task's planned replacement, or zero if none needs capacity. It also reports
// whether that replacement has begun already. The task may be nil.
func plannedCause(w *world.World, job *record.Job, task *record.Assignment) (cause world.Cause, begun bool) {
	// Every node runs this at each tick, so the cheap checks come first.
	if task == nil {
		return 0, false
	}
	isUndisturbed := task.IsUpToDate(job) && task.OldInstance == nil && !w.Node(task.Owner()).IsEvacuating()
	if isUndisturbed && w.WhyMisplaced(job, task) == nil {
		return 0, false
	}
	if w.Condition(job, task.Key) != world.Served {
		return unfinishedCause(w, job, task), true
	}
	if task.State != api.Running || w.CanResumeOldInstance(job, task) {
		return 0, false
	}

	cause = replacementOf(w, job, task).cause
	if cause == world.CauseRepair || cause == world.CauseUpdate && !updateNeedsCapacity(w, job, task) {
		return 0, false
	}
	return cause, isStartingOrMoving(w, job, task)
}

// unfinishedCause is plannedCause for a slot between two attempts. Such a slot keeps its place while its task stops to
// make way, and while its old instance waits for another try.
func unfinishedCause(w *world.World, job *record.Job, task *record.Assignment) world.Cause {
	if task.State == api.Stopping && task.Restores != "" {
		return world.CauseEviction
	}

	isRetryDue := w.Condition(job, task.Key) == world.Unserved && !w.IsInBackoff(job, task.Key)
	if isRetryDue && w.RunningOldInstance(job, task.Key) != nil && !w.CanResumeOldInstance(job, task) {
		return world.CauseUpdate // like an update, a retry never preempts
	}
	return 0
}

// updateNeedsCapacity reports whether the task's update is due, and may need more capacity than the task has.
func updateNeedsCapacity(w *world.World, job *record.Job, task *record.Assignment) bool {
	if job.Spec.Update.Paused {
		return false
	}

	next := &job.VersionForSlot(task.Key.Slot).Spec
	grows := !next.Resources.Fits(job.SpecOfTask(task).Resources)
	return !w.StopsFirst(job.VersionForSlot(task.Key.Slot), task) || grows || w.WhyMove(job, task) != nil
}
