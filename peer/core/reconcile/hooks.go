package reconcile

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// stopHalfStarted returns the action that stops c, the container of attempt a, if its start was not finished, as when the agent ended
// meanwhile: it was only created, or nobody knows whether its post_start hooks have succeeded. Otherwise it returns nil.
func (s *State) stopHalfStarted(a *record.Assignment, c *action.Container) []action.Action {
	j := s.Jobs[a.Key.Job]
	starts := a.State == api.Starting || a.State == api.Pulling
	lacksHooks := starts && len(j.SpecFor(a).PostStart) > 0
	if c.State != runtime.Created && !lacksHooks {
		return nil
	}
	stop := action.Stop{Container: *c, Why: reason.New(reason.HalfStarted)}
	if c.State == runtime.Running && !j.Lifecycle().Batch { // a batch task that obeyed with exit code 0 would count as complete
		stop.Grace = s.grace(c)
	}
	return []action.Action{stop}
}
