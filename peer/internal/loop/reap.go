package loop

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// reapEvery is the minimum interval between two searches for containers that dead nodes have left on this host.
const reapEvery = 10 * time.Second

// reapShare lengthens the pause after a search by this multiple of the search's duration. Searches are costly on a shared host, where
// each agent lists the tasks of all other agents.
const reapShare = 20

// watchLeftovers periodically stops the containers that dead nodes have left on a container engine shared with this node. The core decides
// which containers are leftovers. It runs until ctx is done.
func (l *Loop) watchLeftovers(ctx context.Context) error {
	var searchTime time.Duration

	// The jitter keeps the nodes on one host from all searching at the same time.
	for timing.Sleep(ctx, reapEvery+rand.N(reapEvery)+reapShare*searchTime) {
		searchTime = 0
		anyLeftovers := state.Get(l.state, func(c *core.Core) bool { return c.AnyLeftovers(time.Now()) })
		for name, d := range l.state.Drivers {
			reaper, ok := d.(runtime.Reaper)
			if !ok || !anyLeftovers {
				continue
			}

			listCtx, cancel := context.WithTimeout(ctx, state.EngineWait)
			began := time.Now()
			siblings, err := reaper.Siblings(listCtx)
			searchTime += time.Since(began)
			cancel()
			if err != nil && ctx.Err() == nil {
				l.log.WithError(err).WithField("driver", name).Warn("failed to list the containers of other nodes on this host")
			}

			for _, c := range siblings {
				l.reap(ctx, reaper, c)
			}
		}
	}
	return nil
}

// reap stops a container of another node on this host if the core considers it a leftover. The container is left alone while that node's
// lock file is held, because its agent is then still running.
func (l *Loop) reap(ctx context.Context, reaper runtime.Reaper, container runtime.Container) {
	labels := container.Labels
	why := state.Get(l.state, func(c *core.Core) *reason.Reason { return c.WhyLeftover(container, time.Now()) })
	if why == nil || !identity.LockFree(labels.LockFile) {
		return
	}

	log := l.log.WithField("task", labels.Task().String()).WithField("of", l.state.NameOf(labels.Node)).WithField("why", why.String())
	reapCtx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()
	if err := reaper.Reap(reapCtx, container); err != nil {
		log.WithError(err).Warn("failed to stop a container left by a dead node, trying again")
		return
	}
	log.Warn("stopped a container left by a dead node")
}
