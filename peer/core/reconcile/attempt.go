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

// ownAttempt returns the actions for a, this node's attempt at slot k, given all containers that the node has of the slot.
func (s *State) ownAttempt(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	c := action.ContainerOf(a, containers)
	switch {
	case a.State.Final():
		return s.finalAttempt(k, a, c)
	case a.State == record.Awarded && c == nil:
		return s.awaitAward(k, a)
	case s.isEnding(k, a):
		return s.endAttempt(k, a, containers)
	case s.Unlisted[s.Jobs[k.Job].Spec.Driver] && (a.State == api.Running || a.RestartPending()):
		return nil // the last list of containers is older than the record
	case s.isPastTimeLimit(a, c):
		return []action.Action{s.stopAtTimeLimit(a)}
	case c != nil && c.State != runtime.Exited && !s.mayWrite(k, true):
		// Without the lease, another node may promote its replica while this task still writes.
		return s.awaitQuorum(k, a, c)
	case c != nil && c.State != runtime.Exited:
		return append(s.containerRuns(k, a, c), s.recordData(k, a)...)
	}
	return s.idleAttempt(k, a, c, containers)
}

// idleAttempt returns the actions for an attempt whose container c has exited or is nil. It holds back a start for
// which something is missing.
func (s *State) idleAttempt(k record.SlotKey, a *record.Assignment, c *action.Container, containers []action.Container) []action.Action {
	if a.AwaitsRoom() && s.Overcommitted && s.Bug != planted.StartsBesideVictims {
		return s.awaitRoom(k, a, containers)
	}

	out := s.noContainer(k, a)
	if c != nil {
		out = s.containerExited(k, a, c)
	}
	if a.AwaitsQuorum() {
		out = []action.Action{startAfterQuorum(k, a, c)}
	}

	start := slices.ContainsFunc(out, func(act action.Action) bool { _, ok := act.(action.Start); return ok })
	needsDisk := start || c == nil && a.State != api.Running
	switch {
	case start && s.mustWait(k, a, containers):
		// An old container may still be writing to the same data.
		return nil
	case start && !s.mayWrite(k, false):
		return s.awaitQuorum(k, a, c)
	case start && s.lacksNetwork(k, a):
		return s.awaitNetwork(k, a, containers)
	case needsDisk && s.MissingDisk != nil && s.MissingDisk(k) != "":
		// On the bare mount point, the task would start with empty data.
		return s.awaitDisk(k, a, s.MissingDisk(k))
	case start && s.Jobs[k.Job].SpecOf(a.Hash) == nil:
		const why = "the job has changed, and this node no longer has the task's original specification"
		return []action.Action{giveBack(k, a, containers, why)}
	}
	return out
}

// giveBack returns the report that ends the attempt a, which cannot start on this node. If an old instance still runs among
// the slot's containers, the attempt counts as failed and not as stopped, so that the instance stays until the next attempt
// runs.
func giveBack(k record.SlotKey, a *record.Assignment, containers []action.Container, why string) action.Report {
	r := action.Report{Key: k, Epoch: a.Epoch(), State: api.Stopped, Reason: why}
	if slices.ContainsFunc(containers, func(c action.Container) bool { return c.State != runtime.Exited }) {
		r.State = api.Failed
	}
	return r
}

// finalAttempt returns the actions for an attempt that has ended and whose container is c, or nil. The attempt is never
// started again: a container that still runs is stopped, and an exited one is removed when its logs have been kept long
// enough.
func (s *State) finalAttempt(k record.SlotKey, a *record.Assignment, c *action.Container) []action.Action {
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

// isEnding reports whether this node has to end a, its attempt at slot k: it was told to stop, the slot is not wanted, or
// the deadline of a drain has passed. Then all containers of the slot are stopped.
func (s *State) isEnding(k record.SlotKey, a *record.Assignment) bool {
	if a == nil || a.Owner() != s.Self || !s.isCurrent(k) || a.State.Final() {
		return false
	}
	return a.State == api.Stopping || s.DrainExpired || !s.Wanted(k)
}

// endAttempt returns the actions that stop all containers of slot k and end the attempt a. The record says stopped only
// once none of them runs.
func (s *State) endAttempt(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	if c := action.ContainerOf(a, containers); c != nil && s.completedBeforeStop(k, a, c) {
		return s.containerExited(k, a, c)
	}

	var out []action.Action
	why := reason.New(reason.NotWanted)
	switch {
	case a.Preempted():
		why = reason.Stored(a.Reason, a.ReasonKind)
	case !s.Wanted(k):
	case a.State == api.Stopping:
		why = reason.FromText(a.Reason) // why it was told to end, whatever is wanted by now
	default:
		why = reason.New(reason.DrainOver)
	}

	for _, c := range containers {
		if c.State != runtime.Exited {
			out = append(out, action.Stop{Container: c, Grace: s.grace(&c), Why: why})
		}
	}

	switch {
	case len(out) > 0:
	case s.Unlisted[s.Jobs[k.Job].Spec.Driver]:
		return nil // the engine may have started it since the last list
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

// completedBeforeStop reports whether the container c of a batch task exited with code 0 before this node told it to stop.
// The code alone does not show that the work is done: a task that obeys the stop may exit with 0 too.
func (s *State) completedBeforeStop(k record.SlotKey, a *record.Assignment, c *action.Container) bool {
	if !s.Wanted(k) || !s.Jobs[k.Job].Lifecycle().Batch {
		return false
	}

	succeeded := c.State == runtime.Exited && c.ExitCode == 0 && !c.Interrupted
	ofAttempt := !a.StartedAt.IsZero() && c.ID == a.ContainerID
	if !succeeded || !ofAttempt || !s.sawStart(c) {
		return false
	}

	at, asked := s.StopRequested[c.ID]
	return !asked || c.FinishedAt.Before(at)
}

// containerRuns returns the actions for an attempt whose container c has not exited. Mostly it reports what has changed. A
// paused container serves its slot, since a user paused it on purpose. One that has turned unhealthy is stopped once the
// record says so.
func (s *State) containerRuns(k record.SlotKey, a *record.Assignment, c *action.Container) []action.Action {
	if stop := s.stopHalfStarted(a, c); stop != nil {
		return stop
	}

	r := action.Report{Key: k, Epoch: a.Epoch(), State: api.Running, Container: &c.Container}
	if c.Reason == runtime.Paused {
		r = r.Because(reason.New(reason.Paused))
	}
	r.Proven = s.hasProved(a, c, s.ListAge)

	lost := s.whyNetworkLost(k, a, c)
	switch {
	case r.Proven, s.isRecordOutdated(k, a, c):
		return []action.Action{r}
	case lost != nil:
		return []action.Action{action.Stop{Container: *c, Grace: s.grace(c), Why: lost}}
	case c.Health == runtime.Unhealthy && a.TurnedUnhealthy() && c.Reason != runtime.Paused && !s.neverRestarts(k):
		return []action.Action{action.Stop{Container: *c, Grace: s.grace(c), Why: reason.New(reason.Unhealthy, a.HealthReport)}}
	}

	if why := s.whyNotInTime(a, c); why != nil {
		r.State = api.Failed
		r.Failed = true
		r.Reason = why.String()
		return []action.Action{r}
	}

	if s.hasProved(a, c, 0) { // good by now, unless it has exited since the last list: so list again
		return []action.Action{action.Relist{Key: k}}
	}
	return nil
}

// isRecordOutdated reports whether the record a of slot k differs from what its running container c shows.
func (s *State) isRecordOutdated(k record.SlotKey, a *record.Assignment, c *action.Container) bool {
	sameProcess := a.State == api.Running && a.ContainerID == c.ID && a.PID == c.PID
	paused := c.Reason == runtime.Paused
	if !sameProcess || a.Paused() != paused || a.HealthChanged(&c.Container) {
		return true
	}

	return a.Listens != a.ListensOn(s.Jobs[k.Job], &c.Container) || a.AnonymousVolumes != a.AnonymousVolumesOf(&c.Container)
}

// neverRestarts reports whether slot k belongs to a service with the restart policy "no". Such a task is not stopped for
// being unhealthy.
func (s *State) neverRestarts(k record.SlotKey) bool {
	spec := s.Jobs[k.Job].Spec
	return !record.LifecycleOf(&spec).Batch && spec.Restart.Policy == "no"
}

// noContainer returns the actions for an attempt that has no container: start it, fail it if its start takes too long, or
// apply the restart policy if its container has vanished.
func (s *State) noContainer(k record.SlotKey, a *record.Assignment) []action.Action {
	if s.Jobs[k.Job].Lifecycle().AtMostOnce && a.State != api.Accepted {
		return s.vanished(k, a)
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
	if s.DoubtsReplacement != nil && s.DoubtsReplacement(a) {
		return nil
	}
	return []action.Action{action.Start{Key: k, Epoch: a.Epoch(), Restarts: a.Restarts}}
}

// startOverdue reports whether the attempt a has not come to run within its start timeout. The time counts from the last
// change of the record, so the progress of a pull extends it.
func (s *State) startOverdue(k record.SlotKey, a *record.Assignment) bool {
	waits := a.AwaitsNetwork() || a.AwaitsRoom()
	return a.State != api.Running && !waits && s.Now.Sub(s.Changed(k)) > time.Duration(s.Jobs[k.Job].Spec.StartTimeout)
}

// awardWait is how long a node waits for the award, or the container, of a task that runs at most once. Then it gives the
// attempt up, and refuses the award if that still arrives.
const awardWait = 15 * time.Second

// awaitAward returns the actions for a slot that runs at most once and whose record names this node, although the award
// itself has not arrived. The awarder writes that record first. After awardWait the node declines, so that the slot can be
// awarded again.
func (s *State) awaitAward(k record.SlotKey, a *record.Assignment) []action.Action {
	if s.Wanted(k) && s.Now.Sub(s.Changed(k)) < awardWait {
		return nil
	}

	const why = "the assignment did not reach the node"
	return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: api.Stopped, Reason: why, Declined: true}}
}

// vanished returns the actions for a task that runs at most once, was about to start or ran, and has no container. It may
// have run, so it fails and is not started again. That waits for awardWait, since the engine may be about to start it for
// an earlier run of the agent.
func (s *State) vanished(k record.SlotKey, a *record.Assignment) []action.Action {
	if s.Now.Sub(s.Changed(k)) < awardWait {
		return nil
	}

	const why = "its container is gone; the task may have run"
	return []action.Action{action.Report{Key: k, Epoch: a.Epoch(), State: api.Failed, Reason: why}}
}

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
