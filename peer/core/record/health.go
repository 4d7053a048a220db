package record

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// A task whose health checks pass and then fail ends like one that has crashed: its node writes down
// that it is unhealthy, stops the container, and then follows the restart policy. The record comes first,
// since an exit code does not say why the container was stopped.
//
// A task that has not passed a check since its start goes on, however many it fails. It may be loading
// its data, and stopping it then could ruin them.

// healthOf returns the health to record for container c of the attempt, and the report. The record
// changes with the health, and not with each report. Without an inspection, or after a restart of
// whoever makes the checks, c says less than the record: then nothing has changed.
func (a *Assignment) healthOf(c *runtime.Container) (runtime.Health, string) {
	less := c.Health == "" && c.HealthReport == "" || c.Health == runtime.HealthStarting
	switch {
	case a.Health != "" && a.sameStart(c) && (less || a.Health == c.Health):
		return a.Health, a.HealthReport
	case c.Health == "", c.Health == runtime.Unhealthy:
		return c.Health, c.HealthReport
	}
	return c.Health, ""
}

// sameStart reports whether the record is about this container, and it was not started again since.
func (a *Assignment) sameStart(c *runtime.Container) bool {
	return a.ContainerID == c.ID && !c.StartedAt.After(a.StartedAt)
}

// NoteHealth records the health of the container that the attempt runs in.
func (a *Assignment) NoteHealth(c *runtime.Container, now time.Time) {
	is, report := a.healthOf(c)
	switch {
	case is == a.Health && a.sameStart(c):
	case is == runtime.Healthy:
		a.HealthyAt = now
	case is != runtime.Unhealthy:
		a.HealthyAt = time.Time{}
	}
	a.Health, a.HealthReport = is, report
}

// HealthChanged reports whether the record does not say yet how healthy container c of the attempt is.
func (a *Assignment) HealthChanged(c *runtime.Container) bool {
	is, report := a.healthOf(c)
	return is != a.Health || report != a.HealthReport
}

// TurnedUnhealthy reports whether the task has been healthy since its start, and is not any more.
func (a *Assignment) TurnedUnhealthy() bool {
	return a.Health == runtime.Unhealthy && !a.HealthyAt.IsZero()
}

// SteadyAt reports whether the task had worked for long at the time t, so that earlier failures do
// not count any more. A task with health checks works from when they have passed.
func (a *Assignment) SteadyAt(t time.Time) bool {
	since := a.StartedAt
	if a.Health != "" {
		since = a.HealthyAt
	}
	return !since.IsZero() && t.Sub(since) >= SteadyAfter
}

// RunsWell reports whether the task is good, and has been running for as long as a new task is watched.
func (a *Assignment) RunsWell(spec *api.Job, now time.Time) bool {
	return a.Good() && now.Sub(a.StartedAt) >= spec.Monitor()
}

// CurrentReason returns the part of Reason that is still true while the task runs well, or "".
func (a *Assignment) CurrentReason() string {
	if a.Unreadable || a.Reason == runtime.Paused || strings.HasPrefix(a.Reason, api.NotRestarted) {
		return a.Reason
	}
	return ""
}
