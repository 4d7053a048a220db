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

// reconcileExited returns the actions for an attempt whose container has exited. It determines the cause of the exit, and then applies
// the job's restart policy.
func (s *State) reconcileExited(k record.SlotKey, a *record.Assignment, c *action.Container) []action.Action {
	why := describeExit(c)
	code, spec := c.ExitCode, s.Jobs[k.Job].Spec
	requestedAt, stopRequested := s.StopRequested[c.ID]
	stopped := stopRequested && !c.FinishedAt.Before(requestedAt)

	if stopped && spec.NetworkOf() != "" && !c.StartedAt.IsZero() && !s.endedUnhealthy(a, c) {
		// This node stopped the sidecar so that it can join the new network of its owner.
		slot, _ := NetworkOwners(&spec, k.Slot, s.Jobs, nil)
		why = reason.New(reason.NetworkOwnerRestarted, slot).String()
		return []action.Action{action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts + 1, Why: why}}
	}

	exitedOnItsOwn := a.State == api.Running && !stopRequested // the task was recorded as running, and was not asked to stop
	crashed := !stopRequested                                  // also covers a task that was not yet recorded as running

	// A service's exit code 0 means success only if it exited on its own. The restart policy treats -1 as a failure.
	if code == 0 && !exitedOnItsOwn && !record.LifecycleOf(&spec).Batch {
		code = -1
	}

	if c.StartedAt.IsZero() {
		code = -1 // ignore the engine's exit code for a container that never ran
		exitedOnItsOwn = false
		crashed = false
		why = "the container never started"
	} else if s.endedUnhealthy(a, c) {
		code = -1
		exitedOnItsOwn = false
		crashed = false
		why = reason.New(reason.Unhealthy, a.HealthReport).String()
	} else if c.Interrupted && (record.LifecycleOf(&spec).Batch || spec.Restart.Policy != "always") {
		return []action.Action{s.interrupted(k, a, c)}
	}

	out := s.applyRestartPolicy(k, a, code, c.FinishedAt, why)
	for i := range out {
		if r, ok := out[i].(action.Report); ok {
			r.Container = &c.Container

			// Decide whether the task is finished permanently. A failed rebalancing move never finishes it.
			if !a.OnRebalanceTrial() {
				if exitedOnItsOwn {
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

// describeExit describes for users how the container exited.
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

// applyRestartPolicy returns the action for a task that has exited: either a restart, or a report of its final state. While a restart
// delay is running, it reports the pending restart instead.
func (s *State) applyRestartPolicy(k record.SlotKey, a *record.Assignment, exitCode int, exitedAt time.Time, why string) []action.Action {
	restarts := a.Restarts
	if a.SteadyAt(exitedAt) {
		// The task ran long enough to reset its restart count.
		restarts = 0
	}

	decision := runtime.AfterExit(s.Jobs[k.Job].Spec, exitCode, restarts)
	r := action.Report{Key: k, Epoch: a.Epoch(), State: decision.State, Reason: why}
	wait := exitedAt.Add(decision.Delay).Sub(s.Now)
	if wait > 2*decision.Delay {
		wait = 0 // the clock was set back, and may take hours to reach that time again
	}

	switch {
	case decision.State == api.Running && wait > 0:
		r.State, r.Ended = api.Starting, exitedAt
		r.Reason = fmt.Sprintf("%s, restarting in %s (%d of %d)", why, decision.Delay, restarts+1, s.Jobs[k.Job].Spec.Restart.Attempts)
		if a.RestartPending() && a.Reason == r.Reason {
			return nil // the record says so already
		}
	case decision.State == api.Running:
		return []action.Action{action.Start{Key: k, Epoch: a.Epoch(), Restarts: restarts + 1, Why: why, Crashed: true}}
	case decision.State == api.Failed:
		r.Failed = true
	}
	return []action.Action{r}
}

// markOver sets the report's Over flag if the restart policy forbids starting the service's task again on any node. It is called for
// tasks that exited on their own.
func (s *State) markOver(a *record.Assignment, r *action.Report) {
	spec := &s.Jobs[a.Key.Job].Spec
	r.Over = !record.LifecycleOf(spec).Batch && (r.State == api.Stopped || r.State == api.Failed && spec.Restart.Policy == "no")
}

// markOverAfterRollback sets the Over flag in a crash report if the job was rolled back and the restored version has now failed too.
// The task is then not started again. The failed update may have changed the data so that neither version works, and only a user can
// judge that.
func (s *State) markOverAfterRollback(a *record.Assignment, r *action.Report) {
	j := s.Jobs[a.Key.Job]
	if r.Over || r.State != api.Failed {
		return
	}
	if !j.Lifecycle().Batch && j.Rollback != nil && a.Replaces != "" {
		r.Over = true
		r.Reason = reason.Join(r.Reason, reason.New(reason.RollbackAlsoFailed, j.Rollback.From, a.Key.Job).String())
	}
}

// interrupted returns the action for a task that was killed by a restart of the host or the engine. It restarts the task if the job
// allows it, and otherwise reports a final state. The exit code does not show whether the work was done, and the exit is not counted as
// a failure.
func (s *State) interrupted(k record.SlotKey, a *record.Assignment, c *action.Container) action.Action {
	if v := runtime.AfterInterruption(s.Jobs[k.Job].Spec); v.State != api.Running {
		return action.Report{
			Key: k, Epoch: a.Epoch(), State: v.State,
			Reason: interruptedByRestart + "; the task may not have finished", Container: &c.Container,
		}
	}
	return action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts + 1, Why: interruptedByRestart}
}

// endedUnhealthy reports whether the attempt's container was stopped for being unhealthy. It returns false if the container exited on
// its own just before the stop. That case can be detected only if the current agent process started the container.
func (s *State) endedUnhealthy(a *record.Assignment, c *action.Container) bool {
	requestedAt, stopRequested := s.StopRequested[c.ID]
	exitedOnItsOwn := s.sawStart(c) && (!stopRequested || c.FinishedAt.Before(requestedAt))
	return a.TurnedUnhealthy() && a.ContainerID == c.ID && !exitedOnItsOwn
}
