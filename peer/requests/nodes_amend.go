package requests

import (
	"context"
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/warnings"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// comeBackFirst is the advice for most changes of a node that is away.
const comeBackFirst = "bring the node back online first"

// DrainNode moves the tasks of a node to other nodes, see api.Service.
func (rq *Requests) DrainNode(ctx context.Context, id string, d api.Draining) (api.Node, error) {
	if err := d.Validate(); err != nil {
		return api.Node{}, err
	}
	n, err := rq.reachableNode(ctx, id, "its tasks are rescheduled without a drain")
	if err != nil {
		return n, err
	}
	if _, err = rpc.Drain.Call(ctx, rq.state.RPC, n.ID,
		rpc.DrainRequest{Drain: true, Draining: d, By: api.CallerOf(ctx).Name}); err == nil {
		n.Status = api.NodeDraining
		n.OnlyRelayFor = rq.parts.Monitor.OnlyRelayOf(n.ID)
		n.Warnings = warnings.OfDrain(rq.state.View(), n.ID)
	}
	return n, err
}

// CordonNode keeps a node from taking new tasks, see api.Service.
func (rq *Requests) CordonNode(ctx context.Context, id string) (api.Node, error) {
	n, err := rq.reachableNode(ctx, id, comeBackFirst)
	if err != nil {
		return n, err
	}
	if _, err = rpc.Cordon.Call(ctx, rq.state.RPC, n.ID, rpc.CordonRequest{By: api.CallerOf(ctx).Name}); err == nil {
		n.Cordoned = true
	}
	return n, err
}

// ResumeNode undoes DrainNode and CordonNode, see api.Service.
func (rq *Requests) ResumeNode(ctx context.Context, id string) (api.Node, error) {
	n, err := rq.reachableNode(ctx, id, comeBackFirst)
	if err != nil {
		return n, err
	}
	if _, err = rpc.Drain.Call(ctx, rq.state.RPC, n.ID, rpc.DrainRequest{By: api.CallerOf(ctx).Name}); err == nil {
		n.Status, n.Cordoned = api.NodeReady, false
	}
	return n, err
}

// LabelNode changes the labels of a node, see api.Service.
func (rq *Requests) LabelNode(ctx context.Context, id string, change api.LabelChange) (api.Node, error) {
	if err := change.Validate(); err != nil {
		return api.Node{}, err
	}
	n, err := rq.reachableNode(ctx, id, comeBackFirst)
	if err != nil {
		return n, err
	}

	resp, err := rpc.Label.Call(ctx, rq.state.RPC, n.ID, rpc.LabelRequest{Change: change, By: api.CallerOf(ctx).Name})
	if err == nil {
		n.Labels = map[string]string{}
		maps.Copy(n.Labels, resp.Labels)
	}
	return n, err
}

// reachableNode returns a node that is to change its member record, which only the node itself writes. If the node is away, it fails
// with the given advice.
func (rq *Requests) reachableNode(ctx context.Context, id, advice string) (api.Node, error) {
	n, err := rq.Node(ctx, id)
	if err == nil && status.IsUnreachable(n.Status) {
		err = api.Errorf(api.NodeUnreachable, "node %s is %s: %s", n.Name, n.Status, advice)
	}
	return n, err
}

// amend changes the member record of this node in the name of the API token by, and returns the labels that the node then has.
func (rq *Requests) amend(ctx context.Context, by string, change core.Amendment) (resp rpc.MemberResponse, err error) {
	write := func(c *core.Core, now time.Time) (*gossip.Record, error) {
		next, changed, err := c.Membership.Amend(change, now)
		if err != nil {
			return nil, err
		}
		resp.Labels = next.Labels
		if !changed {
			return nil, nil
		}
		r, err := next.Record(now)
		return &r, err
	}
	_, err = rq.state.WriteRecord(asAdmin(ctx, by), "the member record of node "+rq.cfg.Name, write, record.MemberKey(rq.state.ID))
	return resp, err
}

func (rq *Requests) serveDrain(ctx context.Context, req rpc.DrainRequest) (rpc.MemberResponse, error) {
	if req.Drain {
		return rq.amend(ctx, req.By, core.Drain(req.Draining))
	}
	return rq.amend(ctx, req.By, core.Resume())
}

func (rq *Requests) serveCordon(ctx context.Context, req rpc.CordonRequest) (rpc.MemberResponse, error) {
	return rq.amend(ctx, req.By, core.Cordon())
}

func (rq *Requests) serveLabel(ctx context.Context, req rpc.LabelRequest) (rpc.MemberResponse, error) {
	return rq.amend(ctx, req.By, core.Label(req.Change))
}
