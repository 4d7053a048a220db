package reconcile

import (
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// endedUnhealthy reports whether the container of the attempt was stopped for being unhealthy. It may
// also have ended by itself just before that. Of a container that an earlier agent started, nobody
// knows that.
func (l *State) endedUnhealthy(a *record.Assignment, h *action.Container) bool {
	at, asked := l.StopAsked[h.ID]
	alone := l.sawStart(h) && (!asked || h.FinishedAt.Before(at))
	return a.TurnedUnhealthy() && a.ContainerID == h.ID && !alone
}
