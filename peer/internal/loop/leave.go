package loop

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// leaveTimeout is how long it may take to say in gossip that this node leaves.
const leaveTimeout = 5 * time.Second

// Depart executes the last steps of leaving the cluster for good. Call it after Run and Finish.
func (l *Loop) Depart() {
	var run func(context.Context)
	l.update(func(c *core.Core) { run = l.startFlowIn(context.Background(), c.Departure.Depart()) })
	run(context.Background())
}

// endAll stops and removes containers, all at once.
func (w *worker) endAll(ctx context.Context, e effect.EndAll) error {
	errs := make([]error, len(e.Containers))
	var ending sync.WaitGroup
	for i, h := range e.Containers {
		ending.Go(func() {
			d, grace := w.state.Drivers[h.Driver], time.Duration(h.Labels.StopTimeout)
			ctx, cancel := context.WithTimeout(ctx, grace+state.EngineWait)
			defer cancel()

			err := d.Stop(ctx, h.ID, grace)
			if err == nil {
				err = d.Remove(ctx, h.ID)
			}
			if err != nil && !errors.Is(err, runtime.ErrNotFound) {
				errs[i] = fmt.Errorf("%s: %w", h.Labels.Task(), err)
			}
		})
	}

	ending.Wait()
	return errors.Join(errs...)
}

// withdraw announces in gossip that this node is leaving, and removes the views and the network of its tasks.
func (w *worker) withdraw(ctx context.Context) error {
	leaveCtx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	err := w.state.Membership.Leave(leaveCtx)
	if err != nil {
		err = fmt.Errorf("failed to notify the other nodes: %w", err)
	}

	ctx, cancel = context.WithTimeout(ctx, state.EngineWait)
	defer cancel()
	w.volumes.DropViews(ctx)
	if d := state.DriverWith[runtime.NetworkDriver](w.state); d != nil {
		if removeErr := d.RemoveNetwork(ctx); removeErr != nil {
			err = errors.Join(err, fmt.Errorf("failed to remove the task network: %w", removeErr))
		}
	}
	return err
}

// SayGoodbye tells all live nodes that this agent is stopping and expects to return. Lingers means that it keeps proxying connections in
// the meantime.
func (l *Loop) SayGoodbye(lingers bool) {
	req := rpc.GoodbyeRequest{For: restartGrace, Boot: l.state.Boot, Lingers: lingers}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()

	var wg sync.WaitGroup
	for _, id := range l.state.Alive() {
		wg.Go(func() {
			_, err := rpc.Goodbye.Call(ctx, l.state.RPC, api.NodeID(id), req)
			if err != nil {
				l.log.WithError(err).Debug("failed to notify a node of the shutdown")
			}
		})
	}
	wg.Wait()
}

// serveGoodbye tells the core that the calling agent is stopping and expects to return.
func (l *Loop) serveGoodbye(ctx context.Context, req rpc.GoodbyeRequest) (rpc.Empty, error) {
	l.state.Update(func(c *core.Core) {
		c.Peers.NoteGoodbye(rpc.From(ctx), req.Boot, req.For, time.Now())
		if req.Lingers {
			c.Peers.NoteLingering(rpc.From(ctx))
		}
	})

	l.state.Revisions.Bump("") // its tasks may take no more connections
	l.state.Wake()
	return rpc.Empty{}, nil
}
