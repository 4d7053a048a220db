package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// endedUnhealthy reports whether the container of the attempt was stopped for being unhealthy. It may
// also have ended by itself just before that. Of a container that an earlier agent started, nobody
// knows that.
func (l *Local) endedUnhealthy(a *record.Assignment, h *action.Container) bool {
	at, asked := l.StopAsked[h.ID]
	alone := l.sawStart(h) && (!asked || h.FinishedAt.Before(at))
	return a.TurnedUnhealthy() && a.ContainerID == h.ID && !alone
}

// CountHealthOfWorld counts the running tasks of a job that have health checks, by their health.
func CountHealthOfWorld(w *world.World, j *record.Job, health map[runtime.Health]int) {
	for i := range w.Wanted(j) {
		if k := j.Slot(i); TaskStateOfWorld(w, j, k) == api.Running {
			if a := w.Slots(k); a.Health != "" {
				health[a.Health]++
			}
		}
	}
}
