package requests

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// How many containers and nodes one answer lists, so that it fits into a message. The labels of a
// node may take some ten thousand bytes.
const (
	heldPerFrame  = 500
	nodesPerFrame = 20
)

// NodeContainers lists the containers of a node, see api.Service.
func (p *Requests) NodeContainers(ctx context.Context, id string) ([]api.Container, error) {
	return listFrom(ctx, p, id, rpc.Question{Op: "containers", Work: state.EngineWait}, func(a rpc.Answer) []api.Container { return a.Held })
}

// NodeDigest returns the digest of a node's table, see api.Service.
func (p *Requests) NodeDigest(ctx context.Context, id string) (api.Digest, error) {
	n, err := p.Node(ctx, id)
	if err != nil {
		return api.Digest{}, err
	}
	return oneFrom(ctx, p, n.ID, rpc.Question{Op: "digest"}, func(a rpc.Answer) *api.Digest { return a.Digest })
}

// NodeView lists the nodes as one of them sees them, see api.Service.
func (p *Requests) NodeView(ctx context.Context, id string) ([]api.Node, error) {
	return listFrom(ctx, p, id, rpc.Question{Op: "nodes"}, func(a rpc.Answer) []api.Node { return a.Nodes })
}

// ownView sends the nodes as this one sees them.
func (p *Requests) ownView(ctx context.Context, send func([]api.Node) error) error {
	nodes, err := p.Nodes(ctx)
	if err != nil {
		return err
	}
	for some := range slices.Chunk(nodes, nodesPerFrame) {
		if err := send(some); err != nil {
			return err
		}
	}
	return nil
}

func (p *Requests) ownDigest() *api.Digest {
	return &api.Digest{Node: p.ID, Name: p.Config.Name, Digest: p.Replica.Digest(), Records: p.Replica.Len()}
}

// ownContainers sends this node's containers. It asks the drivers, since the last list may be old.
func (p *Requests) ownContainers(ctx context.Context, send func([]api.Container) error) error {
	for _, name := range slices.Sorted(maps.Keys(p.Drivers)) {
		lctx, cancel := context.WithTimeout(ctx, state.EngineWait)
		list, err := p.Drivers[name].List(lctx)
		cancel()
		if err != nil {
			return api.Errorf(api.NodeUnreachable, "node %s cannot list the containers of its driver %s: %v", p.Config.Name, name, err)
		}
		p.Lock()
		list = p.Own(name, list)
		p.Unlock()
		w := p.World()
		for i := range list {
			list[i].Labels.TemplateHash = w.TemplateOf(&list[i])
		}
		slices.SortFunc(list, func(a, b runtime.Container) int { return cmp.Compare(a.ID, b.ID) })
		for some := range slices.Chunk(list, heldPerFrame) {
			if err := send(containers(name, some)); err != nil {
				return err
			}
		}
	}
	return nil
}

// containers returns the containers of one driver as users see them.
func containers(driver string, list []runtime.Container) []api.Container {
	out := make([]api.Container, len(list))
	for i, c := range list {
		l := c.Labels
		out[i] = api.Container{
			ID: c.ID, Driver: driver, Node: l.Node, Attempt: l.Task().String(), Job: l.Job, Life: l.Life, Index: l.Slot, Epoch: l.Epoch,
			Hash: l.TemplateHash, Boot: l.Boot, State: string(c.State), PID: c.PID, Resources: l.Resources, Ports: l.Ports, StopTimeout: l.StopTimeout,
			StartedAt: record.TimeOrNil(c.StartedAt), FinishedAt: record.TimeOrNil(c.FinishedAt), Reason: c.Reason,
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
