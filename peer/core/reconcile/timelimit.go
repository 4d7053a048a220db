package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A task that exceeds its time limit is ended in two steps. First its record is marked as stopping, with the reason.
// Once the container has exited, the task is marked as failed regardless of the exit code. This survives an agent
// restart, because the container has the start time and the record has the rest.

// isPastTimeLimit reports whether the attempt's container has been running for longer than the job's time limit. The
// container may be nil.
func (s *State) isPastTimeLimit(attempt *record.Assignment, container *action.Container) bool {
	limit := time.Duration(s.Jobs.Get(attempt.Key.Job).Spec.TimeLimit)
	if limit <= 0 {
		return false
	}
	if attempt.State != api.Running || container == nil {
		return false
	}
	if container.State != runtime.Running || container.StartedAt.IsZero() {
		return false
	}
	return s.Now.Sub(container.StartedAt) >= limit
}

// stopAtTimeLimit returns a report that marks the attempt as stopping because of its time limit. A later pass stops the
// containers.
func (s *State) stopAtTimeLimit(attempt *record.Assignment) action.Report {
	r := action.Report{Key: attempt.Key, Epoch: attempt.Epoch(), State: api.Stopping}
	return r.Because(reason.New(reason.PastTimeLimit, s.Jobs.Get(attempt.Key.Job).Spec.TimeLimit))
}

// failAtTimeLimit returns a report that permanently fails an attempt that exceeded its time limit. It is called once
// all of the slot's containers have exited.
func failAtTimeLimit(attempt *record.Assignment, containers []action.Container) action.Report {
	report := action.Report{
		Key:    attempt.Key,
		Epoch:  attempt.Epoch(),
		State:  api.Failed,
		Over:   true,
		Reason: attempt.Reason,
		Kind:   attempt.ReasonKind,
	}
	if container := action.ContainerOf(attempt, containers); container != nil {
		report.Container = &container.Container
	}
	return report
}
