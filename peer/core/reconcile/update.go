package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// During an update, the old instance keeps serving until the new instance is good. The new instance must have been running and healthy
// for the job's monitoring period, and must listen on the same ports as the old one. If it is not ready within its start timeout, it
// fails and the job is rolled back.

// hasProved reports whether a new container has run healthily for long enough to replace the slot's old instance. It returns false if
// the attempt is not being monitored. Only the time up to the last container listing counts, whose age is given.
//
// The container may never open a port that the old instance had, for example one chosen at random. It then passes after
// [record.ListenWait], or after its start timeout if clients would miss the port.
func (s *State) hasProved(a *record.Assignment, c *action.Container, listAge time.Duration) bool {
	healthySince := c.StartedAt
	switch c.Health {
	case "":
		// Without a health check, the period counts from the container's start.
	case runtime.Healthy:
		healthySince = a.HealthyAt
	default:
		return false
	}

	spec := &s.Jobs[a.Key.Job].ForSlot(a.Key.Slot).Spec
	lacksPort := !a.PortsDeferred && a.MissingPort(spec) != 0
	trial := time.Duration(0)
	if a.Replaces != "" {
		trial = spec.Monitor()
	}

	switch {
	case lacksPort && a.Replaces != "":
		// An update cannot succeed while a required port is closed.
		return false
	case a.MissesPorts() && (lacksPort || a.Listens == ""):
		trial = max(trial, time.Duration(spec.StartTimeout))
	case a.MissesPorts():
		trial = max(trial, record.ListenWait)
	}

	if healthySince.After(s.Now) { // the clock was set back, and may take hours to reach that time again
		healthySince = s.Changed(a.Key)
	}
	return (a.Replaces != "" || a.MissesPorts()) && !healthySince.IsZero() && s.Now.Sub(healthySince)-listAge >= trial
}

// whyStartTimedOut returns a failure reason if an updated task has not become healthy or opened a required port within its start timeout.
// Otherwise it returns nil. There is no timeout if the old instance had to stop first, for example because both write to the same data.
func (s *State) whyStartTimedOut(a *record.Assignment, c *action.Container) *reason.Reason {
	spec := &s.Jobs[a.Key.Job].ForSlot(a.Key.Slot).Spec
	onTrial := a.Replaces != "" && (a.Replaces != a.Hash || a.OnRebalanceTrial())
	timedOut := s.Now.Sub(a.StartedAt) > time.Duration(spec.StartTimeout)
	if !onTrial || spec.StopFirst() || c.Reason == runtime.Paused || !timedOut {
		return nil
	}

	if c.Health != "" && a.HealthyAt.IsZero() {
		return reason.New(reason.HealthTimeout, a.HealthReport)
	}
	if a.PortsDeferred {
		return nil
	}
	if d := a.MissingDomain(spec); d.Port != 0 {
		return reason.New(reason.DomainPortTimeout, d.Port, d.Name+d.Path)
	}
	if port := a.MissingAuthPort(); port != 0 {
		return reason.New(reason.AuthPortTimeout, port)
	}
	if port := a.MissingPort(spec); port != 0 {
		return reason.New(reason.PortTimeout, port)
	}
	return nil
}

// superviseEarlierInstance supervises the old instance on this node that keeps serving a slot until the latest attempt is ready. Like any
// task, the old instance is stopped if it turns unhealthy, and restarted if it exits.
//
// Once the latest attempt has ended, its owner no longer updates the slot's record, so this node records which instance is serving. If
// two nodes have an old instance, the first one recorded stays in the record.
func (s *State) superviseEarlierInstance(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	if a.State == api.Complete || a.Good() || !s.Wanted(k) || s.Unlisted[s.Jobs[k.Job].Spec.Driver] {
		return nil
	}

	earlier := a.Earlier
	onOtherNode := earlier != nil && earlier.Node != s.Self
	leftToOwner := earlier == nil && !a.State.Final()
	if onOtherNode || leftToOwner {
		return nil
	}

	c := s.findEarlierInstance(k, a, containers)
	switch {
	case c == nil && earlier == nil:
		return nil
	case c == nil:
		return s.restartEarlierInstance(k, a, containers)
	}
	return s.reconcileEarlierRunning(k, a, c)
}

// reconcileEarlierRunning returns the actions for a running old instance that still serves its slot. If the slot's latest attempt has
// ended, it keeps the record of the old instance up to date. It stops the instance if it has turned unhealthy.
func (s *State) reconcileEarlierRunning(k record.SlotKey, a *record.Assignment, c *action.Container) []action.Action {
	earlier := a.Earlier
	recorded := earlier != nil && earlier.ContainerID == c.ID && !c.StartedAt.After(earlier.StartedAt)
	turnedHealthy := recorded && earlier.HealthyAt.IsZero() && c.Health == runtime.Healthy
	turnedUnhealthy := recorded && !earlier.HealthyAt.IsZero() && c.Health == runtime.Unhealthy
	switch {
	case a.State.Final() && (!recorded || turnedHealthy):
		return []action.Action{action.Serve{Key: k, Epoch: a.Epoch(), Container: c}}
	case turnedUnhealthy && c.Reason != runtime.Paused:
		return []action.Action{action.Stop{Container: *c, Grace: s.grace(c), Why: reason.New(reason.Unhealthy, c.HealthReport)}}
	}
	return nil
}

// findEarlierInstance returns the running container from an older attempt that still serves the slot on this node, or nil. It prefers
// the container named in the assignment, and otherwise picks the newest.
func (s *State) findEarlierInstance(k record.SlotKey, a *record.Assignment, containers []action.Container) (serving *action.Container) {
	earlier, own := a.Earlier, action.ContainerOf(a, containers)
	for i := range containers {
		c := &containers[i]
		latest := c == own && a.Owner() == s.Self
		if latest || c.State != runtime.Running || c.Labels.Epoch >= a.Epoch() || s.whyStop(k, a, c) != nil {
			continue
		}
		if earlier != nil && earlier.ContainerID == c.ID {
			return c
		}
		if serving == nil || c.Labels.Epoch > serving.Labels.Epoch {
			serving = c
		}
	}
	return serving
}

// Restarts counts how often a node has restarted the old instance of a slot. The count is kept only in memory.
type Restarts struct {
	Epoch uint64    // the epoch of the old instance
	Count int       // how many restarts there were in a row
	At    time.Time // when the last restart was
}

// restartEarlierInstance handles an old instance that stopped running while it was still serving its slot during an update. It restarts
// the instance according to the restart policy of the instance's own job version, or records that it no longer serves.
func (s *State) restartEarlierInstance(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	earlier := a.Earlier
	restarts := s.EarlierRestarts[k]
	code := -1
	exitedAt := time.Time{}
	if restarts.Epoch != earlier.Epoch {
		restarts = Restarts{}
	}

	// Find the instance's most recent exit. The code stays -1, a failure, if the container is gone or was asked to stop.
	for _, c := range containers {
		if c.Labels.Epoch != earlier.Epoch || c.State != runtime.Exited || c.FinishedAt.Before(exitedAt) {
			continue
		}
		exitedAt = c.FinishedAt
		if _, asked := s.StopRequested[c.ID]; !asked {
			code = c.ExitCode
		}
		if !c.StartedAt.IsZero() && exitedAt.Sub(c.StartedAt) >= record.SteadyAfter {
			restarts.Count = 0
		}
	}

	if restarts.At.After(exitedAt) {
		exitedAt = restarts.At
	}

	reportDown := func(restart bool) []action.Action {
		if !a.State.Final() {
			return nil // only the owner of the attempt writes its record
		}
		return []action.Action{action.Serve{Key: k, Epoch: a.Epoch(), Restart: restart}}
	}

	spec := s.Jobs[k.Job].SpecOf(earlier.Hash)
	if spec == nil || s.DrainExpired {
		return reportDown(false)
	}

	decision := runtime.AfterExit(*spec, code, restarts.Count)
	wait := exitedAt.Add(decision.Delay).Sub(s.Now)
	switch {
	case decision.State != api.Running:
		return reportDown(false)
	case a.State.Final() && !earlier.StartedAt.IsZero():
		// Record that the instance is down first. A later pass restarts it.
		return reportDown(true)
	case wait > 0 && wait <= decision.Delay, s.Overcommitted: // a longer wait means that the clock was set back
		return nil
	}
	return []action.Action{action.Start{Key: k, Epoch: earlier.Epoch, Restarts: restarts.Count + 1, Earlier: true}}
}
