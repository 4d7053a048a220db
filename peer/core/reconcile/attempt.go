package reconcile

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// reconcileOwnAttempt returns the actions for a slot that is assigned to this node, given all of the slot's local containers.
func (s *State) reconcileOwnAttempt(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	c := action.ContainerOf(a, containers)
	switch {
	case a.State.Final():
		return s.cleanUpFinalAttempt(k, a, c)
	case a.State == record.Awarded && c == nil:
		return s.awaitAward(k, a)
	case s.mustStop(k, a):
		return s.endAttempt(k, a, containers)
	case s.Unlisted[s.Jobs[k.Job].Spec.Driver] && (a.State == api.Running || a.RestartPending()):
		return nil // the last list of containers is older than the record
	case s.isPastTimeLimit(a, c):
		return []action.Action{s.stopAtTimeLimit(a)}
	case c != nil && c.State != runtime.Exited && !s.mayWrite(k, true):
		// Without the lease, another node may promote its copy while this task still writes.
		return s.awaitQuorum(k, a, c)
	case c != nil && c.State != runtime.Exited:
		return append(s.reconcileRunning(k, a, c), s.recordData(k, a)...)
	}
	return s.reconcileIdleAttempt(k, a, c, containers)
}

// reconcileIdleAttempt returns the actions for an attempt whose container has exited or does not exist (nil). This usually starts the task
// or applies its restart policy. A start is postponed while capacity, a volume lease, a shared network or a disk is unavailable.
func (s *State) reconcileIdleAttempt(
	k record.SlotKey, a *record.Assignment, c *action.Container, containers []action.Container,
) []action.Action {
	// Wait for the preempted tasks to exit. Only the simulator sets the planted bug.
	if a.AwaitsPreemption() && s.Overcommitted && s.Bug != planted.StartsBesideVictims {
		return s.awaitPreemption(k, a, containers)
	}

	out := s.reconcileNoContainer(k, a)
	if c != nil {
		out = s.reconcileExited(k, a, c)
	}
	if a.AwaitsQuorum() {
		// The task was held for lack of a volume lease, so the restart policy does not apply.
		out = []action.Action{startAfterQuorum(k, a, c)}
	}

	wantsStart := slices.ContainsFunc(out, func(act action.Action) bool { _, ok := act.(action.Start); return ok })
	needsDisk := wantsStart || c == nil && a.State != api.Running
	switch {
	case wantsStart && s.mustWait(k, a, containers):
		// An old container may still be writing to the same data.
		return nil
	case wantsStart && !s.mayWrite(k, false):
		return s.awaitQuorum(k, a, c)
	case wantsStart && s.lacksNetwork(k, a):
		return s.awaitNetwork(k, a, containers)
	case needsDisk && s.MissingDisk != nil && s.MissingDisk(k) != "":
		// On the bare mount point, the task would start with empty data.
		return s.awaitDisk(k, a, s.MissingDisk(k))
	case wantsStart && s.Jobs[k.Job].SpecOf(a.Hash) == nil:
		const why = "the job has changed, and this node no longer has the task's original specification"
		return []action.Action{abandonAttempt(k, a, containers, why)}
	}
	return out
}

// abandonAttempt returns a report that ends an attempt that cannot start on this node. If an old instance of the slot is still running, the
// attempt is reported as failed rather than stopped, which keeps that instance alive until the next attempt runs.
func abandonAttempt(k record.SlotKey, a *record.Assignment, containers []action.Container, why string) action.Report {
	r := action.Report{Key: k, Epoch: a.Epoch(), State: api.Stopped, Reason: why}
	if slices.ContainsFunc(containers, func(c action.Container) bool { return c.State != runtime.Exited }) {
		r.State = api.Failed
	}
	return r
}

// cleanUpFinalAttempt cleans up after an attempt that has reached a final state and is never started again. A running container is stopped.
// An exited container is removed once its logs expire or its job is removed. The container may be nil.
func (s *State) cleanUpFinalAttempt(k record.SlotKey, a *record.Assignment, c *action.Container) []action.Action {
	switch {
	case c == nil:
		return nil
	case c.State != runtime.Exited:
		return []action.Action{action.Stop{Container: *c, Grace: s.grace(c), Why: reason.New(reason.AttemptEnded, a.State)}}
	case s.Jobs[k.Job].Removed, s.logsExpired(c):
		return []action.Action{action.Remove{Container: *c}}
	}
	return nil
}

// mustStop reports whether the assignment is an unfinished attempt on this node that must be stopped. This is the case if it is marked
// as stopping, the job no longer wants the slot, or the node's drain deadline has passed.
func (s *State) mustStop(k record.SlotKey, a *record.Assignment) bool {
	if a == nil || a.Owner() != s.Self || !s.isCurrent(k) || a.State.Final() {
		return false
	}
	return a.State == api.Stopping || s.DrainExpired || !s.Wanted(k)
}

// endAttempt returns the actions that stop all containers of a slot and end its attempt. The attempt is reported as stopping while any
// container runs, and as stopped only after all have exited.
func (s *State) endAttempt(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	// A batch task that finished on its own counts as complete, not as stopped.
	if c := action.ContainerOf(a, containers); c != nil && s.completedBeforeStop(k, a, c) {
		return s.reconcileExited(k, a, c)
	}

	var out []action.Action
	why := reason.New(reason.NotWanted)
	switch {
	case a.Preempted():
		why = reason.Stored(a.Reason, a.ReasonKind)
	case !s.Wanted(k):
		// Keep the default reason.
	case a.State == api.Stopping:
		why = reason.FromText(a.Reason) // keep the original reason for the stop
	default:
		why = reason.New(reason.DrainTimedOut)
	}

	for _, c := range containers {
		if c.State != runtime.Exited {
			out = append(out, action.Stop{Container: c, Grace: s.grace(&c), Why: why})
		}
	}

	switch {
	case len(out) > 0:
		// Containers are still running, so the attempt cannot end yet.
	case s.Unlisted[s.Jobs[k.Job].Spec.Driver]:
		return nil // the driver did not respond, so a container may have started unnoticed
	case a.ReasonKind == reason.KindTimeLimit:
		return []action.Action{failAtTimeLimit(a, containers)}
	default:
		return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: api.Stopped}.Because(why)}
	}

	if a.State != api.Stopping {
		out = append(out, action.Report{Key: k, Epoch: a.Epoch(), State: api.Stopping, Reason: why.String()})
	}
	return out
}

// completedBeforeStop reports whether a batch task's container exited with code 0 before this node asked it to stop. The exit code
// alone does not prove that the work is done, because a task may also exit with 0 when it is stopped.
func (s *State) completedBeforeStop(k record.SlotKey, a *record.Assignment, c *action.Container) bool {
	if !s.Wanted(k) || !s.Jobs[k.Job].Lifecycle().Batch {
		return false
	}

	succeeded := c.State == runtime.Exited && c.ExitCode == 0 && !c.Interrupted
	ofAttempt := !a.StartedAt.IsZero() && c.ID == a.ContainerID
	if !succeeded || !ofAttempt || !s.sawStart(c) {
		return false
	}

	requestedAt, stopRequested := s.StopRequested[c.ID]
	return !stopRequested || c.FinishedAt.Before(requestedAt)
}

// reconcileRunning returns the actions for an attempt whose container has not exited. Usually it only reports changes to the slot's
// record. It stops a container that has lost its shared network, or that the record shows to have turned unhealthy. It fails an updated
// task that is not ready within its start timeout. A paused container counts as running, because a user paused it on purpose.
func (s *State) reconcileRunning(k record.SlotKey, a *record.Assignment, c *action.Container) []action.Action {
	if stop := s.stopHalfStarted(a, c); stop != nil {
		return stop
	}

	report := action.Report{Key: k, Epoch: a.Epoch(), State: api.Running, Container: &c.Container}
	if c.Reason == runtime.Paused {
		report = report.Because(reason.New(reason.Paused))
	}
	report.Proven = s.hasProved(a, c, s.ListAge)

	networkLost := s.whyNetworkLost(k, a, c)
	switch {
	case report.Proven, s.isRecordOutdated(k, a, c):
		return []action.Action{report}
	case networkLost != nil:
		return []action.Action{action.Stop{Container: *c, Grace: s.grace(c), Why: networkLost}}
	case c.Health == runtime.Unhealthy && a.TurnedUnhealthy() && c.Reason != runtime.Paused && !s.neverRestarts(k):
		return []action.Action{action.Stop{Container: *c, Grace: s.grace(c), Why: reason.New(reason.Unhealthy, a.HealthReport)}}
	}

	if why := s.whyStartTimedOut(a, c); why != nil {
		report.State = api.Failed
		report.Failed = true
		report.Reason = why.String()
		return []action.Action{report}
	}

	// The monitoring period has ended since the last listing. List again to confirm that the container is still running.
	if s.hasProved(a, c, 0) {
		return []action.Action{action.Relist{Key: k}}
	}
	return nil
}

// isRecordOutdated reports whether the assignment no longer matches the running container's process, pause state, health, open ports or
// anonymous volumes.
func (s *State) isRecordOutdated(k record.SlotKey, a *record.Assignment, c *action.Container) bool {
	sameProcess := a.State == api.Running && a.ContainerID == c.ID && a.PID == c.PID
	paused := c.Reason == runtime.Paused
	if !sameProcess || a.Paused() != paused || a.HealthChanged(&c.Container) {
		return true
	}

	return a.Listens != a.ListensOn(s.Jobs[k.Job], &c.Container) || a.AnonymousVolumes != a.AnonymousVolumesOf(&c.Container)
}

// neverRestarts reports whether the slot belongs to a service with the restart policy "no". Such a task is not stopped for
// being unhealthy.
func (s *State) neverRestarts(k record.SlotKey) bool {
	spec := s.Jobs[k.Job].Spec
	return !record.LifecycleOf(&spec).Batch && spec.Restart.Policy == "no"
}

// reconcileNoContainer returns the actions for an attempt that has no container. It starts the task, fails the attempt if the start has
// timed out, or applies the restart policy if the container has disappeared. A container that has disappeared is given the exit code -1.
func (s *State) reconcileNoContainer(k record.SlotKey, a *record.Assignment) []action.Action {
	if s.Jobs[k.Job].Lifecycle().AtMostOnce && a.State != api.Accepted {
		return s.reconcileVanished(k, a)
	}
	if a.RestartPending() {
		return s.applyRestartPolicy(k, a, -1, a.FinishedAt, "its container is gone")
	}
	if s.startOverdue(k, a) {
		const why = "not running within its start timeout"
		return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: api.Failed, Failed: true, Reason: why}}
	}
	if a.State == api.Running {
		return s.applyRestartPolicy(k, a, -1, s.Now, "its container is gone")
	}

	// Wait while the task being replaced may still be running.
	if s.DoubtsReplacement != nil && s.DoubtsReplacement(a) {
		return nil
	}
	return []action.Action{action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts}}
}

// startOverdue reports whether the attempt has exceeded its start timeout without running. The timeout counts from the last change to
// the record, so pull progress extends it. It does not apply while the attempt waits for a shared network or for capacity.
func (s *State) startOverdue(k record.SlotKey, a *record.Assignment) bool {
	waits := a.AwaitsNetwork() || a.AwaitsPreemption()
	return a.State != api.Running && !waits && s.Now.Sub(s.Changed(k)) > time.Duration(s.Jobs[k.Job].Spec.StartTimeout)
}

// awardWait is how long a node waits for the award or the container of an at-most-once task. After that, it abandons the attempt and
// refuses a late award.
const awardWait = 15 * time.Second

// awaitAward handles an at-most-once slot whose record names this node although the award message has not arrived. This is normal for a
// short time, because the record is written first. After awardWait, or if the slot is no longer wanted, the node declines the attempt
// so that the slot can be awarded again.
func (s *State) awaitAward(k record.SlotKey, a *record.Assignment) []action.Action {
	if s.Wanted(k) && s.Now.Sub(s.Changed(k)) < awardWait {
		return nil
	}

	const why = "the assignment did not reach the node"
	return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: api.Stopped, Reason: why, Declined: true}}
}

// reconcileVanished handles an at-most-once task that was starting or running but has no container. The task may have run, so it is
// reported as failed instead of being started again. The report is delayed by awardWait, because the engine may still be starting the
// container for a previous agent process.
func (s *State) reconcileVanished(k record.SlotKey, a *record.Assignment) []action.Action {
	if s.Now.Sub(s.Changed(k)) < awardWait {
		return nil
	}

	const why = "its container is gone; the task may have run"
	return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: api.Failed, Reason: why}}
}

// stopHalfStarted returns an action that stops the container if its start was interrupted, for example by an agent restart, and nil
// otherwise. A start is incomplete if the container was only created, or if the result of its post_start hooks is unknown.
func (s *State) stopHalfStarted(a *record.Assignment, c *action.Container) []action.Action {
	j := s.Jobs[a.Key.Job]
	starting := a.State == api.Starting || a.State == api.Pulling
	hooksUnconfirmed := starting && len(j.SpecFor(a).PostStart) > 0
	if c.State != runtime.Created && !hooksUnconfirmed {
		return nil
	}

	stop := action.Stop{Container: *c, Why: reason.New(reason.StartInterrupted)}

	// A batch task gets no grace period: if it exited cleanly with code 0, it would count as complete.
	if c.State == runtime.Running && !j.Lifecycle().Batch {
		stop.Grace = s.grace(c)
	}
	return []action.Action{stop}
}
