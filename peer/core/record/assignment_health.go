package record

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// SteadyAfter is how long a task must run before its earlier failures stop counting.
const SteadyAfter = 10 * time.Minute

// healthOf returns the health status and report to record for the attempt's container.
func (a *Assignment) healthOf(container *runtime.Container) (runtime.Health, string) {
	if a.keepsRecordedHealth(container) {
		return a.Health, a.HealthReport
	}

	// A report is recorded only if the task cannot be checked or is unhealthy.
	if container.Health == "" || container.Health == runtime.Unhealthy {
		return container.Health, container.HealthReport
	}
	return container.Health, ""
}

// keepsRecordedHealth reports whether the recorded health status and report still apply to the container.
func (a *Assignment) keepsRecordedHealth(container *runtime.Container) bool {
	if a.Health == "" || !a.sameStart(container) {
		return false
	}
	if container.Health == "" && container.HealthReport == "" {
		return true // the container was not inspected
	}
	if container.Health == runtime.HealthStarting {
		return true // the health checker has restarted, and has no result yet
	}

	// The recorded report changes only when the status does, not after every check.
	return a.Health == container.Health
}

// sameStart reports whether the assignment describes this container, and the container has not been restarted since.
func (a *Assignment) sameStart(c *runtime.Container) bool {
	return a.ContainerID == c.ID && !c.StartedAt.After(a.StartedAt)
}

// NoteHealth updates the assignment's health fields from its container.
func (a *Assignment) NoteHealth(container *runtime.Container, now time.Time) {
	health, report := a.healthOf(container)
	if health != a.Health || !a.sameStart(container) {
		a.HealthyAt = a.nextHealthyAt(health, now)
		a.UnhealthyAt = time.Time{}
		if health == runtime.Unhealthy {
			a.UnhealthyAt = now
		}
	}
	a.Health = health
	a.HealthReport = report
}

// nextHealthyAt returns the HealthyAt time to record when the task gets a new health status.
func (a *Assignment) nextHealthyAt(health runtime.Health, now time.Time) time.Time {
	switch health {
	case runtime.Healthy:
		return now
	case runtime.Unhealthy:
		return a.HealthyAt // TurnedUnhealthy needs to know that the task was healthy before
	default:
		return time.Time{}
	}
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

// IsUnhealthyFor reports whether the task is known to have been unhealthy for at least the duration.
func (a *Assignment) IsUnhealthyFor(d time.Duration, now time.Time) bool {
	return a.Health == runtime.Unhealthy && !a.UnhealthyAt.IsZero() && now.Sub(a.UnhealthyAt) >= d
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
