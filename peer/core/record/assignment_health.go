package record

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// SteadyAfter is how long a task has to run until earlier failures do not count any more.
const SteadyAfter = 10 * time.Minute

// healthOf returns the health and the report to record for container c of the attempt. The record changes with the health, and
// not with each report. If c was not inspected, or whatever runs the checks has restarted, c says less than the record, which
// then stays as it is.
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

// sameStart reports whether the record is about container c, and c was not started again since.
func (a *Assignment) sameStart(c *runtime.Container) bool {
	return a.ContainerID == c.ID && !c.StartedAt.After(a.StartedAt)
}

// NoteHealth updates the health fields of a from container c, in which the attempt runs.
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

// TurnedUnhealthy reports whether the task has been healthy since its start, and is not any more. Such a task ends like one that
// has crashed: its node records that it is unhealthy, which an exit code would not tell, stops it, and follows the restart
// policy. A task that has never passed a check goes on instead, since it may be loading its data, and a stop could ruin them.
func (a *Assignment) TurnedUnhealthy() bool {
	return a.Health == runtime.Unhealthy && !a.HealthyAt.IsZero()
}

// WhyUnhealthy says why a running attempt is not healthy. It returns nil if it is, or has no health checks.
func (a *Assignment) WhyUnhealthy() *reason.Reason {
	switch a.Health {
	case "", runtime.Healthy:
		return nil
	case runtime.HealthStarting:
		return reason.New(reason.Unchecked)
	}
	return reason.New(reason.OfHealth, a.Health)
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
