package volumes

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// This file requests and grants the leases that keep two nodes from writing to one volume. Package core/volumes decides about them.

// callEachWait is how long callEach waits for responses. A node that grants a lease too late is asked again soon.
const callEachWait = 2 * time.Second

// requestLeases asks the voting nodes for leases, which allow this node to write to volumes. The grants are stored in the effect.
func (m *Manager) requestLeases(ctx context.Context, e *effect.RequestLeases) error {
	e.Granted = map[api.NodeID][]string{}
	for voter, resp := range callEach(ctx, m, rpc.RequestLeases, e.To, rpc.LeasesRequest{Requests: e.Requests}) {
		e.Granted[voter] = resp.Granted
	}
	return ctx.Err()
}

// callEach sends the same request to several nodes concurrently, and returns the responses by node. Nodes that fail or do not respond
// within callEachWait are omitted.
func callEach[Req, Resp any](ctx context.Context, m *Manager, op rpc.Op[Req, Resp], nodes []api.NodeID, req Req) map[api.NodeID]Resp {
	ctx, cancel := context.WithTimeout(ctx, callEachWait)
	defer cancel()

	var calls sync.WaitGroup
	var mu sync.Mutex // guards out
	out := map[api.NodeID]Resp{}
	for _, id := range nodes {
		calls.Go(func() {
			resp, err := op.Call(ctx, m.state.RPC, id, req)
			if err != nil {
				m.log.WithError(err).WithField("op", op.String()).Debug("request to a node failed")
				return
			}

			mu.Lock()
			defer mu.Unlock()
			out[id] = resp
		})
	}

	calls.Wait()
	return out
}

// serveLeaseRequests votes on another node's requests for leases, which allow it to write to volumes for a limited time.
// It flushes the cluster state to disk before responding, so that the basis of the vote survives a restart.
func (m *Manager) serveLeaseRequests(ctx context.Context, req rpc.LeasesRequest) (rpc.LeasesResponse, error) {
	var granted []string
	m.state.Update(func(c *core.Core) { granted = c.Volumes.Grant(rpc.From(ctx), req.Requests, time.Now()) })

	err := m.state.Table.Flush(ctx)
	unsaved := err != nil && m.state.Table.Unsaved() != nil
	if !unsaved {
		return rpc.LeasesResponse{Granted: granted}, err
	}

	// With a full or failing disk, still grant the leases of the volumes whose records are already stored.
	isUnwritten := func(name string) bool { return m.state.Table.Unwritten(record.VolumePrefix + name + "/") }
	return rpc.LeasesResponse{Granted: slices.DeleteFunc(granted, isUnwritten)}, nil
}

// lease tells the driver how long the given containers may keep running. At that deadline the driver's fence stops them, even if this agent
// has died.
func (m *Manager) lease(ctx context.Context, e action.Lease) error {
	if d := m.state.DriverWith[runtime.Leaser](); d != nil {
		return d.Lease(ctx, e.Containers, e.Until)
	}
	return nil
}

// firstLease returns the callback for runtime.Spec.Lease. The driver calls it when starting a task, to learn when the task's initial lease
// expires.
func (m *Manager) firstLease(labels runtime.Labels) func() (time.Time, error) {
	return func() (until time.Time, err error) {
		m.state.Update(func(c *core.Core) { until, err = c.Volumes.FirstLease(labels, time.Now()) })
		return until, err
	}
}
