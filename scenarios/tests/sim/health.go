package sim

import (
	"slices"
	"time"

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
