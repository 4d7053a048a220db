package reconcile

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// interruptedByRestart is the reason given for a task whose exit no agent saw; see [runtime.Container.Interrupted].
const interruptedByRestart = "interrupted by a restart of the host or Docker"

// containerExited returns the actions for an attempt whose container c has exited. It works out why, and applies the
// restart policy.
func (s *State) containerExited(k record.SlotKey, a *record.Assignment, c *action.Container) []action.Action {
	why := describeExit(c)
	code, spec := c.ExitCode, s.Jobs[k.Job].Spec
	at, asked := s.StopRequested[c.ID]
	stopped := asked && !c.FinishedAt.Before(at)

	if stopped && spec.NetworkOf() != "" && !c.StartedAt.IsZero() && !s.endedUnhealthy(a, c) {
		// This node stopped the sidecar so that it can join the new network of its owner.
		slot, _ := NetworkOwners(&spec, k.Slot, s.Jobs, nil)
		why = reason.New(reason.NewNetwork, slot).String()
		return []action.Action{action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts + 1, Why: why}}
	}

	endedItself := a.State == api.Running && !asked // nobody has stopped it
	crashed := !asked                               // likewise, even if the record did not say yet that it runs
	if code == 0 && !endedItself && !record.LifecycleOf(&spec).Batch {
		code = -1
	}

	if c.StartedAt.IsZero() {
		code = -1 // whatever code an engine gives such a container
		endedItself = false
		crashed = false
		why = "the container never started"
	} else if s.endedUnhealthy(a, c) {
		code = -1
		endedItself = false
		crashed = false
		why = reason.New(reason.Unhealthy, a.HealthReport).String()
	} else if c.Interrupted && (record.LifecycleOf(&spec).Batch || spec.Restart.Policy != "always") {
		return []action.Action{s.interrupted(k, a, c)}
	}

	out := s.applyRestartPolicy(k, a, code, c.FinishedAt, why)
	for i := range out {
		if r, ok := out[i].(action.Report); ok {
			r.Container = &c.Container
			if !a.OnRebalanceTrial() {
				if endedItself {
					s.markOver(a, &r)
				}
				if crashed {
					s.markOverAfterRollback(a, &r)
				}
			}
			out[i] = r
		}
	}
	return out
}

// describeExit tells users how the container c has ended.
func describeExit(c *action.Container) string {
	why := c.Reason
	if why == "" {
		why = fmt.Sprintf("exited with code %d", c.ExitCode)
	}
	if record.KilledForMemory(&c.Container) && !strings.Contains(why, "out of memory") {
		why = "out of memory (" + why + ")"
	}
	if c.Interrupted {
		why = interruptedByRestart + " (" + why + ")"
	}
	return why
}

// applyRestartPolicy returns the actions for a task that ended at the given time, with that exit code and for that reason:
// start it again, or report its end. If it is to start again after a pause, the record says so during the pause.
func (s *State) applyRestartPolicy(k record.SlotKey, a *record.Assignment, exitCode int, ended time.Time, why string) []action.Action {
	restarts := a.Restarts
	if a.SteadyAt(ended) {
		restarts = 0
	}

	v := runtime.AfterExit(s.Jobs[k.Job].Spec, exitCode, restarts)
	r := action.Report{Key: k, Epoch: a.Epoch(), State: v.State, Reason: why}
	wait := ended.Add(v.Delay).Sub(s.Now)
	if wait > 2*v.Delay {
		wait = 0 // the clock was set back, and may take hours to reach that time again
	}

	switch {
	case v.State == api.Running && wait > 0:
		r.State, r.Ended = api.Starting, ended
		r.Reason = fmt.Sprintf("%s, restarting in %s (%d of %d)", why, v.Delay, restarts+1, s.Jobs[k.Job].Spec.Restart.Attempts)
		if a.RestartPending() && a.Reason == r.Reason {
			return nil // the record says so already
		}
	case v.State == api.Running:
		return []action.Action{action.Start{Key: k, Epoch: a.Epoch(), Restarts: restarts + 1, Why: why, Crashed: true}}
	case v.State == api.Failed:
		r.Failed = true
	}
	return []action.Action{r}
}

// markOver sets r.Over in the report that the program of a service has ended by itself, if its restart policy says that it
// is not to start again on any node.
func (s *State) markOver(a *record.Assignment, r *action.Report) {
	spec := &s.Jobs[a.Key.Job].Spec
	r.Over = !record.LifecycleOf(spec).Batch && (r.State == api.Stopped || r.State == api.Failed && spec.Restart.Policy == "no")
}

// markOverAfterRollback sets r.Over in the report of a crash if an update has failed, and now the version to which the job
// was rolled back fails too. The task is not started again: the update may have changed data so that neither version works,
// and only a user can tell.
func (s *State) markOverAfterRollback(a *record.Assignment, r *action.Report) {
	j := s.Jobs[a.Key.Job]
	if r.Over || r.State != api.Failed {
		return
	}
	if !j.Lifecycle().Batch && j.Rollback != nil && a.Replaces != "" {
		r.Over = true
		r.Reason = reason.Join(r.Reason, reason.New(reason.FailedTwice, j.Rollback.From, a.Key.Job).String())
	}
}

// interrupted returns the action for a task that ended because its machine or engine restarted. Its exit code does not say
// whether its work is done, and such an end does not count as a failure.
func (s *State) interrupted(k record.SlotKey, a *record.Assignment, c *action.Container) action.Action {
	if v := runtime.AfterInterruption(s.Jobs[k.Job].Spec); v.State != api.Running {
		return action.Report{
			Key: k, Epoch: a.Epoch(), State: v.State,
			Reason: interruptedByRestart + "; the task may not have finished", Container: &c.Container,
		}
	}
	return action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts + 1, Why: interruptedByRestart}
}

// endedUnhealthy reports whether c, the container of attempt a, was stopped for being unhealthy. It was not if it exited by
// itself just before the stop, which this node can tell only if this run of the agent started it.
func (s *State) endedUnhealthy(a *record.Assignment, c *action.Container) bool {
	at, asked := s.StopRequested[c.ID]
	endedItself := s.sawStart(c) && (!asked || c.FinishedAt.Before(at))
	return a.TurnedUnhealthy() && a.ContainerID == c.ID && !endedItself
}
