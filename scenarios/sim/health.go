package sim

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/runtime"
)

// The checks of a task fail until it has loaded its data. On an ailing host they fail again soon after.
const (
	firstCheck = time.Second
	loaded     = 4 * time.Second
	collapsed  = 6 * time.Second
)

// jobStubborn is a job that stays in a form that fails.
const jobStubborn = "stubborn"

// neverCure keeps a node from stopping an unhealthy copy that serves a slot beside a later attempt.
func neverCure(actions []action.Action, l *reconcile.State) []action.Action {
	return slices.DeleteFunc(actions, func(a action.Action) bool {
		s, ok := a.(action.Stop)
		rec := l.Slots[s.Container.Key()]
		return ok && rec != nil && s.Container.Labels.Epoch < rec.Epoch() && s.Container.Health == runtime.Unhealthy
	})
}

// checkHealth makes the health checks of all containers.
func (s *Sim) checkHealth() {
	for _, h := range s.hosts {
		news := false
		for _, c := range h.engine.containers {
			is := runtime.Healthy
			switch {
			case c.State != runtime.Running:
				is = ""
			case h.clock().Sub(c.StartedAt) < firstCheck, slices.Equal(s.commands[c.ID], spoiled):
				is = runtime.HealthStarting
			case h.clock().Sub(c.StartedAt) < loaded, h.engine.ailing && h.clock().Sub(c.StartedAt) > collapsed, h.engine.sick[c.ID]:
				is = runtime.Unhealthy
			}
			news = news || c.Health != is
			c.Health = is
		}
		if news {
			h.changed()
		}
	}
}

// works reports whether a copy is healthy, and will stay so.
func (s *Sim) works(copies []*runtime.Container) bool {
	return slices.ContainsFunc(copies, func(c *runtime.Container) bool {
		return c.Health == runtime.Healthy && !slices.ContainsFunc(s.hosts, func(h *host) bool { return h.engine.ailing && h.engine.find(c.ID) != nil })
	})
}

// allWork makes a node believe that all its tasks work.
func allWork(l *reconcile.State) {
	held := make([]action.Container, len(l.Containers))
	for i, h := range l.Containers {
		if h.Health == runtime.Unhealthy {
			h.Health = runtime.Healthy
		}
		held[i] = h
	}
	l.Containers = held
}

// healthyOnce makes a node believe that all its tasks have been healthy.
func healthyOnce(l *reconcile.State) {
	for k, a := range l.Slots {
		c := *a
		c.HealthyAt = c.StartedAt
		l.Slots[k] = &c
	}
}

// forgetRestarts makes a node believe that it has not restarted any task.
func forgetRestarts(l *reconcile.State) {
	for k, a := range l.Slots {
		c := *a
		c.Restarts = 0
		l.Slots[k] = &c
	}
}
