package sim

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/runtime"
)

// These are times since the start of a task. Its health checks begin at firstCheck and fail until it has loaded its data. On an unhealthy
// host they fail again from collapsed on.
const (
	firstCheck = time.Second
	loaded     = 4 * time.Second
	collapsed  = 6 * time.Second
)

// jobNoRollback is a job that pauses a failed update, and so does not roll back.
const jobNoRollback = "stubborn"

// keepUnhealthy is a planted bug: a node does not stop an unhealthy old instance that serves a slot beside a later attempt.
func keepUnhealthy(actions []action.Action, l *reconcile.State) []action.Action {
	return slices.DeleteFunc(actions, func(a action.Action) bool {
		s, ok := a.(action.Stop)
		rec := l.Slots[s.Container.Key()]
		return ok && rec != nil && s.Container.Labels.Epoch < rec.Epoch() && s.Container.Health == runtime.Unhealthy
	})
}

// checkHealth updates the health of all containers, and tells the agents of changes.
func (s *Sim) checkHealth() {
	for _, h := range s.hosts {
		news := false
		for _, c := range h.engine.containers {
			is := runtime.Healthy
			switch {
			case c.State != runtime.Running:
				is = ""
			case h.clock().Sub(c.StartedAt) < firstCheck, slices.Equal(s.commands[c.ID], crashingCommand):
				is = runtime.HealthStarting
			case h.clock().Sub(c.StartedAt) < loaded, h.engine.unhealthy && h.clock().Sub(c.StartedAt) > collapsed, h.engine.sick[c.ID]:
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

// works reports whether one of the instances is healthy, and will stay so.
func (s *Sim) works(instances []*runtime.Container) bool {
	return slices.ContainsFunc(instances, func(c *runtime.Container) bool {
		return c.Health == runtime.Healthy && !slices.ContainsFunc(s.hosts, func(h *host) bool {
			return h.engine.unhealthy && h.engine.find(c.ID) != nil
		})
	})
}

// allWork is a planted bug that makes a node believe that all its tasks work.
func allWork(l *reconcile.State) {
	local := make([]action.Container, len(l.Containers))
	for i, h := range l.Containers {
		if h.Health == runtime.Unhealthy {
			h.Health = runtime.Healthy
		}
		local[i] = h
	}
	l.Containers = local
}

// healthyOnce is a planted bug that makes a node believe that all its tasks have been healthy.
func healthyOnce(l *reconcile.State) {
	for k, a := range l.Slots {
		c := *a
		c.HealthyAt = c.StartedAt
		l.Slots[k] = &c
	}
}

// forgetRestarts is a planted bug that makes a node believe that it has not restarted any task.
func forgetRestarts(l *reconcile.State) {
	for k, a := range l.Slots {
		c := *a
		c.Restarts = 0
		l.Slots[k] = &c
	}
}
