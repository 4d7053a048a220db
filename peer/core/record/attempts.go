package record

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// StartRetryPeriod is how long a batch task that cannot be started is retried, unless its job sets [api.Job.MaxAttempts].
const StartRetryPeriod = 10 * time.Minute

// UsedAttempts counts a task's failures on all nodes, for [api.Job.AttemptLimit]. A service's restart in place is an attempt too. Unlike
// [Assignment.Failures] and [Crashes], the count of a batch task is not reset when the task has run for a while.
type UsedAttempts struct {
	Count int `json:"count"`
	// LastStart identifies the start that failed last. A node can see one exit several times, for
	// example after its agent has restarted.
	LastStart time.Time `json:"last_start"`
	// FailingSince is the first of the consecutive starts that failed before the program ran, and that Count leaves out.
	FailingSince time.Time `json:"failing_since,omitzero"`
}

// With returns u after the start at the given time has failed. A zero time adds nothing.
func (u UsedAttempts) With(failedStart time.Time) UsedAttempts {
	if failedStart.IsZero() || failedStart.Equal(u.LastStart) {
		return u
	}
	return UsedAttempts{Count: u.Count + 1, LastStart: failedStart.UTC()}
}

// ReachLimitOf reports whether the job allows no further attempt.
func (u UsedAttempts) ReachLimitOf(j *Job) bool {
	limit := j.Spec.AttemptLimit()
	return limit > 0 && u.Count >= limit || u.startsKeepFailing() && j.Spec.MaxAttempts == 0
}

func (u UsedAttempts) startsKeepFailing() bool {
	return !u.FailingSince.IsZero() && u.LastStart.Sub(u.FailingSince) >= StartRetryPeriod
}

// UsedAttemptsAt returns the failures that still count at the given time. Those of a service are forgotten once it has run steadily.
func (a *Assignment) UsedAttemptsAt(j *Job, t time.Time) UsedAttempts {
	if !j.Lifecycle().Batch && a.State == api.Running && a.SteadyAt(t) {
		return UsedAttempts{}
	}
	return a.UsedAttempts
}

// UseAttempt counts the start at the given time as failed, unless the time is zero. If the task has ended and its job allows no further
// attempt, UseAttempt marks it so that no node starts it again. The job may be nil.
func (a *Assignment) UseAttempt(j *Job, failedStart time.Time) {
	if j == nil || j.Lifecycle().AtMostOnce || !j.Lifecycle().Batch && j.Spec.MaxRestarts == 0 {
		return
	}

	used := &a.UsedAttempts
	if !a.StartedAt.IsZero() || j.Spec.MaxAttempts != 0 {
		used.FailingSince = time.Time{}
		*used = used.With(failedStart)
	} else if j.Lifecycle().Batch && !failedStart.IsZero() {
		used.LastStart = failedStart.UTC()
		used.FailingSince = cmp.Or(used.FailingSince, used.LastStart)
	}

	if a.NoRestart || a.State != api.Failed && a.State != api.Stopped {
		return
	}
	switch {
	case a.State == api.Failed && used.ReachLimitOf(j):
		why := reason.New(reason.OutOfAttempts, used.Count, a.Reason)
		if used.startsKeepFailing() {
			why = reason.New(reason.StartsKeepFailing, a.Reason)
		}
		a.SetReason(why)
		a.NoRestart = true
	case a.IsOnlyTry(j) && j.WantsSlot(a.Key.Slot):
		// The program was interrupted, and may have done a part of its work.
		a.State = api.Failed
		a.NoRestart = true
	}
}

// IsOnlyTry reports whether the task, which may be nil, is known to have started in a scheduled run that allows one attempt. Such a task
// is not moved, and fails if it is interrupted or its node is lost. Only a preemption queues it again.
func (a *Assignment) IsOnlyTry(j *Job) bool {
	hasStarted := a != nil && !a.StartedAt.IsZero() && !a.Preempted()
	return hasStarted && j.Lifecycle().Scheduled && j.Spec.AttemptLimit() == 1
}

// MustNotRepeat reports whether the task, which may be nil, cannot be replaced because its work must not begin a second time.
func (j *Job) MustNotRepeat(task *Assignment) bool {
	return j.Lifecycle().AtMostOnce || task.IsOnlyTry(j)
}

// RanOutOfAttempts reports whether the task was given up at its job's limit on attempts.
func (a *Assignment) RanOutOfAttempts() bool { return a.ReasonKind == reason.KindMaxAttempts }

// regainedAttempts reports whether the limit at which the task was given up has since been raised or
// removed. A scheduled run stays failed, because a change must not start it at an arbitrary time.
func (a *Assignment) regainedAttempts(j *Job) bool {
	return a.RanOutOfAttempts() && !j.Lifecycle().Scheduled && !a.UsedAttempts.ReachLimitOf(j)
}
