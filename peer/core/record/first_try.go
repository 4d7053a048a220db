package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A Compose file does not say whether a service without a restart policy is a server or a script, such as a seed, that must not repeat on
// its own partial result. Such a service is tried once until it has shown that it keeps running.

// WorksAfter is how long a task has to run to count as working, unless it becomes healthy sooner.
const WorksAfter = 10 * time.Second

// TriesOnce reports whether the job's failed tasks stay down as long as none of its tasks has worked. See [api.LabelTryOnce].
func (j *Job) TriesOnce() bool {
	hasDefaultPolicy := j.Spec.Restart.Policy == "on-failure" && j.Spec.MaxRestarts == 0
	return hasDefaultPolicy && j.Spec.Labels[api.LabelTryOnce] == "true"
}

// NeverWorkedAfter returns [Assignment.NeverWorked] for the next attempt of a slot. The previous one may be nil.
func (j *Job) NeverWorkedAfter(previous, next *Assignment) bool {
	if previous == nil {
		return j.Spec.Project() != "" && !j.Lifecycle().Batch && j.RestoredFrom == 0
	}

	// A task that is left running, or whose node is lost, can no longer record that it works.
	mayKeepRunning := previous.State == api.Running && !next.StopFirst
	return previous.NeverWorked && !mayKeepRunning
}

// HasWorkedBy reports whether a task of the slot has worked, given that this one has run until the given time.
func (a *Assignment) HasWorkedBy(t time.Time) bool {
	ranLongEnough := !a.StartedAt.IsZero() && t.Sub(a.StartedAt) >= WorksAfter
	return !a.NeverWorked || !a.HealthyAt.IsZero() || ranLongEnough
}

// NoteWorked clears NeverWorked if the record shows that the task has worked.
func (a *Assignment) NoteWorked(now time.Time) {
	ranUntil := a.FinishedAt
	if a.State == api.Running {
		ranUntil = now
	}
	a.NeverWorked = !a.HasWorkedBy(ranUntil)
}
