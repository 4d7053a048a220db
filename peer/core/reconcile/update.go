package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A new instance of a task is good once it has shown that it can take the place of the old one: it has run, and been
// healthy, for as long as its job says, and it listens where the old one does. Until then the old instance goes on serving.
// A task of a new version that does not get so far within its start timeout has failed, and its job is rolled back.

// hasProved reports whether container c, the new instance of attempt a, has passed its trial and is good. The container was last
// seen running age ago, so only the time until then counts. An instance that lacks a port of the earlier one may never open it,
// as when the port was chosen at random. So it passes all the same after [record.ListenWait] or, if clients would miss the port,
// after its start timeout.
func (s *State) hasProved(a *record.Assignment, c *action.Container, age time.Duration) bool {
	since := c.StartedAt
	switch c.Health {
	case "":
	case runtime.Healthy:
		since = a.HealthyAt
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
		return false
	case a.MissesPorts() && (lacksPort || a.Listens == ""):
		trial = max(trial, time.Duration(spec.StartTimeout))
	case a.MissesPorts():
		trial = max(trial, record.ListenWait)
	}

	if since.After(s.Now) { // the clock was set back, and may take hours to reach that time again
		since = s.Changed(a.Key)
	}
	return (a.Replaces != "" || a.MissesPorts()) && !since.IsZero() && s.Now.Sub(since)-age >= trial
}

// whyNotInTime says what the task of a new version has not managed within its start timeout: to become healthy, or to
// listen on a port. It returns nil otherwise. Where the old instance had to stop first, as when both would write to the
// same data, the new one gets all the time that it needs.
func (s *State) whyNotInTime(a *record.Assignment, c *action.Container) *reason.Reason {
	spec := &s.Jobs[a.Key.Job].ForSlot(a.Key.Slot).Spec
	onTrial := a.Replaces != "" && (a.Replaces != a.Hash || a.OnRebalanceTrial())
	timedOut := s.Now.Sub(a.StartedAt) > time.Duration(spec.StartTimeout)
	if !onTrial || spec.StopFirst() || c.Reason == runtime.Paused || !timedOut {
		return nil
	}

	if c.Health != "" && a.HealthyAt.IsZero() {
		return reason.New(reason.LateHealth, a.HealthReport)
	}
	if a.PortsDeferred {
		return nil
	}
	if d := a.MissingDomain(spec); d.Port != 0 {
		return reason.New(reason.LateDomainPort, d.Port, d.Name+d.Path)
	}
	if port := a.MissingAuthPort(); port != 0 {
		return reason.New(reason.LateAuthPort, port)
	}
	if port := a.MissingPort(spec); port != 0 {
		return reason.New(reason.LatePort, port)
	}
	return nil
}

// tendEarlierInstance returns the actions for the earlier instance of slot k on this node, which serves the slot until its latest attempt
// a is good. It is looked after like any task: stopped if it turns unhealthy, and restarted if it exits. If a has ended, no owner
// writes the slot's record any more, so this node notes there which instance serves. If two nodes have an earlier instance, the
// record goes on naming that of the node which wrote first.
func (s *State) tendEarlierInstance(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	if a.State == api.Complete || a.Good() || !s.Wanted(k) || s.Unlisted[s.Jobs[k.Job].Spec.Driver] {
		return nil
	}

	e := a.Earlier
	onOtherNode := e != nil && e.Node != s.Self
	leftToOwner := e == nil && !a.State.Final()
	if onOtherNode || leftToOwner {
		return nil
	}

	c := s.findEarlierInstance(k, a, containers)
	switch {
	case c == nil && e == nil:
		return nil
	case c == nil:
		return s.restartEarlierInstance(k, a, containers)
	}
	return s.earlierInstanceRuns(k, a, c)
}

// earlierInstanceRuns returns the actions for c, the running earlier instance of slot k with the latest attempt a.
func (s *State) earlierInstanceRuns(k record.SlotKey, a *record.Assignment, c *action.Container) []action.Action {
	e := a.Earlier
	recorded := e != nil && e.ContainerID == c.ID && !c.StartedAt.After(e.StartedAt)
	turnedHealthy := recorded && e.HealthyAt.IsZero() && c.Health == runtime.Healthy
	turnedUnhealthy := recorded && !e.HealthyAt.IsZero() && c.Health == runtime.Unhealthy
	switch {
	case a.State.Final() && (!recorded || turnedHealthy):
		return []action.Action{action.Serve{Key: k, Epoch: a.Epoch(), Container: c}}
	case turnedUnhealthy && c.Reason != runtime.Paused:
		return []action.Action{action.Stop{Container: *c, Grace: s.grace(c), Why: reason.New(reason.Unhealthy, c.HealthReport)}}
	}
	return nil
}

// findEarlierInstance returns the running container of an attempt before a that serves slot k on this node, or nil. It prefers
// the one that the record names, and then the newest.
func (s *State) findEarlierInstance(k record.SlotKey, a *record.Assignment, containers []action.Container) (serving *action.Container) {
	e, own := a.Earlier, action.ContainerOf(a, containers)
	for i := range containers {
		c := &containers[i]
		latest := c == own && a.Owner() == s.Self
		if latest || c.State != runtime.Running || c.Labels.Epoch >= a.Epoch() || s.whyStop(k, a, c) != nil {
			continue
		}
		if e != nil && e.ContainerID == c.ID {
			return c
		}
		if serving == nil || c.Labels.Epoch > serving.Labels.Epoch {
			serving = c
		}
	}
	return serving
}

// Restarts counts how often a node has restarted the old instance of a slot. The node forgets it when its process ends.
type Restarts struct {
	Epoch uint64    // the epoch of the old instance
	Count int       // how many restarts there were in a row
	At    time.Time // when the last restart was
}

// restartEarlierInstance returns the actions for an old instance of slot k that no longer runs. It is restarted as the restart
// policy of its version says.
func (s *State) restartEarlierInstance(k record.SlotKey, a *record.Assignment, containers []action.Container) []action.Action {
	e := a.Earlier
	restarts := s.EarlierRestarts[k]
	code := -1
	ended := time.Time{}
	if restarts.Epoch != e.Epoch {
		restarts = Restarts{}
	}

	for _, c := range containers {
		if c.Labels.Epoch != e.Epoch || c.State != runtime.Exited || c.FinishedAt.Before(ended) {
			continue
		}
		ended = c.FinishedAt
		if _, asked := s.StopRequested[c.ID]; !asked {
			code = c.ExitCode
		}
		if !c.StartedAt.IsZero() && ended.Sub(c.StartedAt) >= record.SteadyAfter {
			restarts.Count = 0
		}
	}

	if restarts.At.After(ended) {
		ended = restarts.At
	}

	report := func(restart bool) []action.Action {
		if !a.State.Final() {
			return nil // only the owner of the attempt writes its record
		}
		return []action.Action{action.Serve{Key: k, Epoch: a.Epoch(), Restart: restart}}
	}

	spec := s.Jobs[k.Job].SpecOf(e.Hash)
	if spec == nil || s.DrainExpired {
		return report(false)
	}

	v := runtime.AfterExit(*spec, code, restarts.Count)
	wait := ended.Add(v.Delay).Sub(s.Now)
	switch {
	case v.State != api.Running:
		return report(false)
	case a.State.Final() && !e.StartedAt.IsZero():
		return report(true)
	case wait > 0 && wait <= v.Delay, s.Overcommitted: // a longer wait means that the clock was set back
		return nil
	}
	return []action.Action{action.Start{Key: k, Epoch: e.Epoch, Restarts: restarts.Count + 1, Earlier: true}}
}
