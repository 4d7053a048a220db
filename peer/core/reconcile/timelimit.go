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

// A task that passes its time limit ends in two steps. First its record says that it stops, and why. When its container has exited, it
// has failed, whatever the exit code. An agent that restarts finds the start in the container, and the rest in the record.

// isPastTimeLimit reports whether c, the container of attempt a or nil, has run for longer than its job allows.
func (s *State) isPastTimeLimit(a *record.Assignment, c *action.Container) bool {
	limit := time.Duration(s.Jobs[a.Key.Job].Spec.TimeLimit)
	runs := a.State == api.Running && c != nil && c.State == runtime.Running && !c.StartedAt.IsZero()
	return limit > 0 && runs && s.Now.Sub(c.StartedAt) >= limit && s.Bug != planted.IgnoresTimeLimit
}

// stopAtTimeLimit returns the report that has the containers of attempt a stopped.
func (s *State) stopAtTimeLimit(a *record.Assignment) action.Report {
	r := action.Report{Key: a.Key, Epoch: a.Epoch(), State: api.Stopping}
	return r.Because(reason.New(reason.PastTimeLimit, s.Jobs[a.Key.Job].Spec.TimeLimit))
}

// failAtTimeLimit returns the report that ends attempt a for good, once none of the slot's containers runs.
func failAtTimeLimit(a *record.Assignment, containers []action.Container) action.Report {
	r := action.Report{Key: a.Key, Epoch: a.Epoch(), State: api.Failed, Over: true, Reason: a.Reason, Kind: a.ReasonKind}
	if c := action.ContainerOf(a, containers); c != nil {
		r.Container = &c.Container
	}
	return r
}
