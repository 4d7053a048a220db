package requests

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

// How many containers and nodes one response lists, so that it fits into a frame. The labels of a node may take some ten thousand bytes.
const (
	containersPerFrame = 500
	nodesPerFrame      = 20
)

// NodeContainers lists the containers of a node, see api.Service.
func (rq *Requests) NodeContainers(ctx context.Context, id string) ([]api.Container, error) {
	list := func(resp rpc.ContainersResponse) []api.Container { return resp.Containers }
	return rq.state.ListFrom(ctx, id, rpc.Containers.Allow(state.EngineWait), list)
}

// NodeDigest returns the digest of a node's table, see api.Service.
func (rq *Requests) NodeDigest(ctx context.Context, id string) (api.Digest, error) {
	n, err := rq.Node(ctx, id)
	if err != nil {
		return api.Digest{}, err
	}
	resp, err := rpc.Digest.Call(ctx, rq.state.RPC, n.ID, rpc.Empty{})
	return orZero(resp.Digest), err
}

// NodeView lists the nodes as one of them sees them, see api.Service.
func (rq *Requests) NodeView(ctx context.Context, id string) ([]api.Node, error) {
	return rq.state.ListFrom(ctx, id, rpc.Nodes, func(resp rpc.NodesResponse) []api.Node { return resp.Nodes })
}

// serveNodes sends the nodes as this one sees them.
func (rq *Requests) serveNodes(ctx context.Context, _ rpc.Empty, send func(rpc.NodesResponse) error) (last rpc.NodesResponse, _ error) {
	nodes, err := rq.Nodes(ctx)
	if err != nil {
		return last, err
	}
	for some := range slices.Chunk(nodes, nodesPerFrame) {
		if err := send(rpc.NodesResponse{Nodes: some}); err != nil {
			return last, err
		}
	}
	return last, nil
}

func (rq *Requests) serveDigest(context.Context, rpc.Empty) (rpc.DigestResponse, error) {
	d := api.Digest{Node: rq.state.ID, Name: rq.cfg.Name, Digest: rq.state.Table.Digest(), Records: rq.state.Table.Len()}
	return rpc.DigestResponse{Digest: &d}, nil
}

// listContainers returns the containers of one driver. For all jobs it asks the driver, since the last list may be old. For some jobs it
// does not, so that a busy engine does not delay the logs of other nodes.
func (rq *Requests) listContainers(ctx context.Context, driver string, jobs []string) (list []runtime.Container, _ error) {
	if len(jobs) > 0 {
		listed := rq.state.Listing().Containers
		for i := range listed {
			if listed[i].Driver == driver && slices.Contains(jobs, listed[i].Labels.Job) {
				list = append(list, listed[i].Container)
			}
		}
		return list, nil
	}

	ctx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()
	list, err := rq.state.Drivers[driver].List(ctx)
	if err != nil {
		return nil, api.Errorf(api.NodeUnreachable, "node %s cannot list the containers of its driver %s: %v", rq.cfg.Name, driver, err)
	}
	return rq.state.OwnContainers(driver, list), nil
}

// serveContainers sends this node's containers.
func (rq *Requests) serveContainers(
	ctx context.Context, req rpc.ContainersRequest, send func(rpc.ContainersResponse) error,
) (last rpc.ContainersResponse, _ error) {
	for _, name := range slices.Sorted(maps.Keys(rq.state.Drivers)) {
		list, err := rq.listContainers(ctx, name, req.Jobs)
		if err != nil {
			return last, err
		}
		w := rq.state.View()
		for i := range list {
			list[i].Labels.TemplateHash = w.TemplateHashOf(&list[i])
		}
		slices.SortFunc(list, func(a, b runtime.Container) int { return cmp.Compare(a.ID, b.ID) })
		for some := range slices.Chunk(list, containersPerFrame) {
			if err := send(rpc.ContainersResponse{Containers: containers(name, some, w.Finishing)}); err != nil {
				return last, err
			}
		}
	}
	return last, nil
}

// containers returns the containers of one driver as users see them.
func containers(driver string, list []runtime.Container, finishing map[string]world.Finishing) []api.Container {
	out := make([]api.Container, len(list))
	for i, c := range list {
		l := c.Labels
		instance, isFinishing := finishing[c.ID]
		out[i] = api.Container{
			ID: c.ID, Driver: driver, Node: l.Node, Attempt: l.Task().String(),
			Job: l.Job, Life: l.Incarnation, Index: l.Slot, Epoch: l.Epoch,
			Hash: l.TemplateHash, Boot: l.Boot, State: string(c.State), PID: c.PID, Resources: l.Resources, Ports: l.Ports,
			StopTimeout: l.StopTimeout, StartedAt: record.TimeOrNil(c.StartedAt),
			FinishedAt: record.TimeOrNil(c.FinishedAt), Reason: c.Reason, Finishing: isFinishing, Stopping: instance.Stopping,
		}
		if out[i].Ports == nil {
			out[i].Ports = []api.Port{}
		}
		if c.State == runtime.Exited {
			out[i].ExitCode = &c.ExitCode
		}
	}
	return out
}
