package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A task that exceeds its time limit is ended in two steps. First its record is marked as stopping, with the reason. Once the container
// has exited, the task is marked as failed regardless of the exit code. This survives an agent restart, because the container has the
// start time and the record has the rest.

// isPastTimeLimit reports whether the attempt's container has been running for longer than the job's time limit. The container may be
// nil.
func (s *State) isPastTimeLimit(a *record.Assignment, c *action.Container) bool {
	limit := time.Duration(s.Jobs[a.Key.Job].Spec.TimeLimit)
	runs := a.State == api.Running && c != nil && c.State == runtime.Running && !c.StartedAt.IsZero()
	return limit > 0 && runs && s.Now.Sub(c.StartedAt) >= limit && s.Bug != planted.IgnoresTimeLimit
}

// stopAtTimeLimit returns a report that marks the attempt as stopping because of its time limit. A later pass stops the containers.
func (s *State) stopAtTimeLimit(a *record.Assignment) action.Report {
	r := action.Report{Key: a.Key, Epoch: a.Epoch(), State: api.Stopping}
	return r.Because(reason.New(reason.PastTimeLimit, s.Jobs[a.Key.Job].Spec.TimeLimit))
}

// failAtTimeLimit returns a report that permanently fails an attempt that exceeded its time limit. It is called once all of the slot's
// containers have exited.
func failAtTimeLimit(a *record.Assignment, containers []action.Container) action.Report {
	r := action.Report{Key: a.Key, Epoch: a.Epoch(), State: api.Failed, Over: true, Reason: a.Reason, Kind: a.ReasonKind}
	if c := action.ContainerOf(a, containers); c != nil {
		r.Container = &c.Container
	}
	return r
}
