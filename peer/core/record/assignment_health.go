package record

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// SteadyAfter is how long a task must run before its earlier failures stop counting.
const SteadyAfter = 10 * time.Minute

// healthOf returns the health status and report to record for the attempt's container. The recorded report changes only when the status
// does, not after every check.
func (a *Assignment) healthOf(c *runtime.Container) (runtime.Health, string) {
	// The container has no result if it was not inspected, or if the health checker has restarted. The recorded status then stays.
	noResult := c.Health == "" && c.HealthReport == "" || c.Health == runtime.HealthStarting
	switch {
	case a.Health != "" && a.sameStart(c) && (noResult || a.Health == c.Health):
		return a.Health, a.HealthReport
	case c.Health == "", c.Health == runtime.Unhealthy:
		return c.Health, c.HealthReport
	}
	return c.Health, ""
}

// sameStart reports whether the assignment describes this container, and the container has not been restarted since.
func (a *Assignment) sameStart(c *runtime.Container) bool {
	return a.ContainerID == c.ID && !c.StartedAt.After(a.StartedAt)
}

// NoteHealth updates the assignment's health fields from its container.
func (a *Assignment) NoteHealth(c *runtime.Container, now time.Time) {
	health, report := a.healthOf(c)
	switch {
	case health == a.Health && a.sameStart(c):
		// Nothing has changed.
	case health == runtime.Healthy:
		a.HealthyAt = now
	case health != runtime.Unhealthy:
		// An unhealthy task keeps HealthyAt, which TurnedUnhealthy relies on.
		a.HealthyAt = time.Time{}
	}
	a.Health, a.HealthReport = health, report
}

// HealthChanged reports whether the container's health differs from what the assignment records.
func (a *Assignment) HealthChanged(c *runtime.Container) bool {
	health, report := a.healthOf(c)
	return health != a.Health || report != a.HealthReport
}

// TurnedUnhealthy reports whether the task was healthy at some point since its start, and is now unhealthy.
//
// Such a task is treated as crashed: its node records the cause, which an exit code would not show, stops the task, and applies the
// restart policy. A task that has never passed a check is left running, because it may be loading data that a stop could corrupt.
func (a *Assignment) TurnedUnhealthy() bool {
	return a.Health == runtime.Unhealthy && !a.HealthyAt.IsZero()
}

// WhyUnhealthy explains why a running task is not healthy. It returns nil if the task is healthy or has no health checks.
func (a *Assignment) WhyUnhealthy() *reason.Reason {
	switch a.Health {
	case "", runtime.Healthy:
		return nil
	case runtime.HealthStarting:
		return reason.New(reason.AwaitsHealthCheck)
	}
	return reason.New(reason.HealthIs, a.Health)
}

// SteadyAt reports whether the task had been working for at least [SteadyAfter] at the given time, so that earlier failures no longer
// count. With health checks, the period starts when the task became healthy.
func (a *Assignment) SteadyAt(t time.Time) bool {
	since := a.StartedAt
	if a.Health != "" {
		since = a.HealthyAt
	}
	return !since.IsZero() && t.Sub(since) >= SteadyAfter
}
