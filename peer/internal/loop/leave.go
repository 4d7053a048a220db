package loop

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// leaveTimeout limits how long this node spends announcing its departure in gossip. It must exceed Serf's own waits, which take up to
// 7.5 s even if the other nodes have heard at once.
const leaveTimeout = 10 * time.Second

// Depart executes the last steps of leaving the cluster permanently. Call it after Run and Finish.
func (l *Loop) Depart() {
	var run func(context.Context)
	l.update(func(c *core.Core) { run = l.startFlowIn(context.Background(), c.Departure.Depart()) })
	run(context.Background())
}

// removeContainers stops and removes the given containers concurrently. A container that no longer exists is not an error.
func (w *worker) removeContainers(ctx context.Context, e effect.EndAll) error {
	errs := make([]error, len(e.Containers))
	var wg sync.WaitGroup
	for i, container := range e.Containers {
		wg.Go(func() {
			err := w.stopAndRemove(ctx, container)
			if err != nil && !errors.Is(err, runtime.ErrNotFound) {
				errs[i] = fmt.Errorf("%s: %w", container.Labels.Task(), err)
			}
		})
	}

	wg.Wait()
	return errors.Join(errs...)
}

// stopAndRemove stops a container within its grace period, and then removes it.
func (w *worker) stopAndRemove(ctx context.Context, container action.Container) error {
	grace := time.Duration(container.Labels.StopTimeout)
	ctx, cancel := context.WithTimeout(ctx, grace+state.EngineWait)
	defer cancel()

	driver := w.state.Drivers[container.Driver]
	if err := driver.Stop(ctx, container.ID, grace); err != nil {
		return err
	}
	return driver.Remove(ctx, container.ID)
}

// withdraw announces in gossip that this node is leaving the cluster. It then cleans up the host, even if the announcement failed.
func (w *worker) withdraw(ctx context.Context) error {
	leaveCtx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()

	var leaveErr error
	if err := w.state.Membership.Leave(leaveCtx); err != nil {
		leaveErr = fmt.Errorf("failed to notify the other nodes: %w", err)
	}

	if err := w.cleanUpHost(ctx); err != nil {
		return errors.Join(leaveErr, err)
	}
	return leaveErr
}

// cleanUpHost removes the volume snapshots that tasks were reading, and the task network.
func (w *worker) cleanUpHost(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()

	w.volumes.DropViews(ctx)

	driver := state.DriverWith[runtime.NetworkDriver](w.state)
	if driver == nil {
		return nil
	}
	if err := driver.RemoveNetwork(ctx); err != nil {
		return fmt.Errorf("failed to remove the task network: %w", err)
	}
	return nil
}

// SayGoodbye tells all live nodes that this agent is stopping and expects to return, so that they wait before moving its tasks. Set
// keepsProxying if the agent continues to proxy connections in the meantime.
func (l *Loop) SayGoodbye(keepsProxying bool) {
	req := rpc.GoodbyeRequest{For: restartGrace, Boot: l.state.Boot, Lingers: keepsProxying}
	if !keepsProxying && l.cfg.HostStops != nil {
		req.HostStops = l.cfg.HostStops()
	}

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
	l.state.Membership.WatchRestart(string(rpc.From(ctx)), req.Boot, req.For)
	l.state.Update(func(c *core.Core) {
		c.Peers.NoteRestartAnnouncement(rpc.From(ctx), req.Boot, req.For, time.Now())
		if req.Lingers {
			c.Peers.NoteLingering(rpc.From(ctx))
		}
		if req.HostStops {
			c.Peers.NoteHostShutdown(rpc.From(ctx))
		}
	})

	const allJobs = ""
	l.state.Revisions.Bump(allJobs) // the caller's tasks may no longer accept connections
	l.state.Wake()
	return rpc.Empty{}, nil
}
