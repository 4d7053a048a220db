package loop

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// reapEvery is how often this node looks for containers of dead nodes on its machine, at most.
const reapEvery = 10 * time.Second

// watchSiblings ends the containers that dead nodes left on this machine, until ctx ends.
// [reconcile.Leftover] says which these are.
func (p *Loop) watchSiblings(ctx context.Context) error {
	for pause(ctx, reapEvery+rand.N(reapEvery)) { // not all nodes of the machine at once
		p.Lock()
		some := p.Core.AnyLeftovers(time.Now())
		p.Unlock()
		for name, d := range p.Drivers {
			r, ok := d.(runtime.Reaper)
			if !ok || !some {
				continue
			}
			lctx, cancel := context.WithTimeout(ctx, state.EngineWait)
			siblings, err := r.Siblings(lctx)
			cancel()
			if err != nil && ctx.Err() == nil {
				p.Log.WithError(err).WithField("driver", name).Warn("containers of other nodes on this machine cannot be listed")
			}
			for _, c := range siblings {
				p.reap(ctx, r, c)
			}
		}
	}
	return nil
}

// reap ends a container of another node on this machine, if that is due.
func (p *Loop) reap(ctx context.Context, r runtime.Reaper, c runtime.Container) {
	l := c.Labels
	p.Lock()
	why, of := p.Core.WhyLeftover(c, time.Now()), p.NameOf(l.Node)
	p.Unlock()
	if why == nil || !identity.LockFree(l.LockFile) {
		return
	}
	log := p.Log.WithField("task", l.Task().String()).WithField("of", of).WithField("why", why.String())
	rctx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()
	if err := r.Reap(rctx, c); err != nil {
		log.WithError(err).Warn("a container that a dead node left could not be ended, trying again")
		return
	}
	log.Warn("ended a container that a dead node left")
}
