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
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

// leaveTimeout limits how long this node spends announcing its departure in gossip. It must exceed Serf's own waits, which take up to
// 7.5 s even if the other nodes have heard at once.
const leaveTimeout = 10 * time.Second

// Depart executes the last steps of leaving the cluster permanently. Call it after Run and Finish.
func (l *Loop) Depart() {
	l.runFlowIn(context.Background(), func(c *core.Core) *flow.Flow { return c.Departure.Depart() })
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

	driver := w.state.DriverWith[runtime.NetworkDriver]()
	if driver == nil {
		return nil
	}
	if err := driver.RemoveNetwork(ctx); err != nil {
		return fmt.Errorf("failed to remove the task network: %w", err)
	}
	return nil
}

// Limits for the work before a host shuts down. systemd kills the agent 30 s after it has asked it to stop.
const (
	shutdownStopWait = 12 * time.Second // for tasks to stop; longer than the default stop timeout
	shutdownLimit    = 20 * time.Second // for that wait and the last update together
)

// PrepareForShutdown stops the tasks of this node's replicated volumes, and sends a last update to the copies. Call it while Run still
// renews the leases, and only if the host is shutting down: this agent never starts those tasks again.
func (l *Loop) PrepareForShutdown() {
	ctx, cancel := context.WithTimeout(l.state.Ctx, shutdownLimit)
	defer cancel()
	stopCtx, cancelStops := context.WithTimeout(ctx, shutdownStopWait)
	defer cancelStops()

	var groups []record.VolumeGroup
	l.update(func(c *core.Core) { groups = c.Volumes.GroupsForLastUpdate(time.Now()) })

	// Groups can share a slot, which is stopped only once.
	stops := map[record.SlotKey]func(){}
	for _, group := range groups {
		for _, key := range group.Slots {
			stops[key] = sync.OnceFunc(func() {
				l.runFlowIn(stopCtx, func(c *core.Core) *flow.Flow { return c.Volumes.StopForShutdown(key) })
			})
		}
	}

	var updates sync.WaitGroup
	for _, group := range groups {
		updates.Go(func() {
			var stopping sync.WaitGroup
			for _, key := range group.Slots {
				stopping.Go(stops[key])
			}
			stopping.Wait()

			l.runFlowIn(ctx, func(c *core.Core) *flow.Flow { return c.Volumes.SendLastUpdate(group) })
		})
	}
	updates.Wait()

	if ctx.Err() != nil {
		l.log.Warn("timed out sending the last update to the copies; a failover may lose the latest writes")
	}
}

// runFlowIn runs the flow that start returns, and abandons it when ctx ends.
func (l *Loop) runFlowIn(ctx context.Context, start func(*core.Core) *flow.Flow) {
	var run func(context.Context)
	l.update(func(c *core.Core) { run = l.startFlowIn(ctx, start(c)) })
	run(ctx)
}

// SayGoodbye tells all live nodes that this agent is stopping and expects to return, so that they wait before moving its tasks. Set
// keepsProxying if the agent continues to proxy connections in the meantime, and hostStops if its host is shutting down.
func (l *Loop) SayGoodbye(keepsProxying, hostStops bool) {
	req := rpc.GoodbyeRequest{For: restartGrace, Boot: l.state.Boot, Lingers: keepsProxying, HostStops: hostStops}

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
	if !req.Lingers && !req.HostStops {
		l.state.Membership.WatchStop(string(rpc.From(ctx)), req.Boot)
	}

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
