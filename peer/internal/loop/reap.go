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

// reapEvery is how often this node looks for containers of dead nodes on its machine, at most.
const reapEvery = 10 * time.Second

// reapShare lengthens the pause after a search by this multiple of the search's duration. Searches are costly on a shared host, where
// each agent lists the tasks of all other agents.
const reapShare = 20

// watchSiblings ends the containers that dead nodes have left on the container engine which they share with this one, until ctx ends.
// The core says which these are.
func (l *Loop) watchSiblings(ctx context.Context) error {
	var took time.Duration
	for timing.Sleep(ctx, reapEvery+rand.N(reapEvery)+reapShare*took) { // not all nodes of the machine at once
		took = 0
		anyLeftovers := state.Get(l.state, func(c *core.Core) bool { return c.AnyLeftovers(time.Now()) })
		for name, d := range l.state.Drivers {
			reaper, ok := d.(runtime.Reaper)
			if !ok || !anyLeftovers {
				continue
			}

			lctx, cancel := context.WithTimeout(ctx, state.EngineWait)
			began := time.Now()
			siblings, err := reaper.Siblings(lctx)
			took += time.Since(began)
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

// reap ends a container of another node on this machine, if the core takes it for a leftover and no agent holds that node's lock file.
func (l *Loop) reap(ctx context.Context, r runtime.Reaper, c runtime.Container) {
	labels := c.Labels
	why := state.Get(l.state, func(node *core.Core) *reason.Reason { return node.WhyLeftover(c, time.Now()) })
	if why == nil || !identity.LockFree(labels.LockFile) {
		return
	}

	log := l.log.WithField("task", labels.Task().String()).WithField("of", l.state.NameOf(labels.Node)).WithField("why", why.String())
	rctx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()
	if err := r.Reap(rctx, c); err != nil {
		log.WithError(err).Warn("failed to stop a container left by a dead node, trying again")
		return
	}
	log.Warn("stopped a container left by a dead node")
}
