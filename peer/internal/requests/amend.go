package requests

import (
	"context"
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// DrainNode moves the tasks of a node to other nodes, see api.Service.
func (p *Requests) DrainNode(ctx context.Context, id string, d api.Draining) (api.Node, error) {
	if err := d.Validate(); err != nil {
		return api.Node{}, err
	}
	return p.changeNode(ctx, id, rpc.Question{Op: "drain", On: true, Draining: d}, func(n *api.Node, _ rpc.Answer) { n.Status = api.NodeDraining })
}

// CordonNode keeps a node from taking new tasks, see api.Service.
func (p *Requests) CordonNode(ctx context.Context, id string) (api.Node, error) {
	return p.changeNode(ctx, id, rpc.Question{Op: "cordon"}, func(n *api.Node, _ rpc.Answer) { n.Cordoned = true })
}

// ResumeNode undoes DrainNode and CordonNode, see api.Service.
func (p *Requests) ResumeNode(ctx context.Context, id string) (api.Node, error) {
	return p.changeNode(ctx, id, rpc.Question{Op: "drain"}, func(n *api.Node, _ rpc.Answer) { n.Status, n.Cordoned = api.NodeReady, false })
}

// LabelNode changes the labels of a node, see api.Service.
func (p *Requests) LabelNode(ctx context.Context, id string, change api.LabelChange) (api.Node, error) {
	if err := change.Validate(); err != nil {
		return api.Node{}, err
	}
	return p.changeNode(ctx, id, rpc.Question{Op: "label", Labels: change}, func(n *api.Node, a rpc.Answer) {
		n.Labels = map[string]string{}
		maps.Copy(n.Labels, a.Labels)
	})
}

// changeNode asks a node to change its member record, which only the node itself writes. It returns
// the node as this one sees it, after done has added the change.
func (p *Requests) changeNode(ctx context.Context, id string, q rpc.Question, done func(*api.Node, rpc.Answer)) (api.Node, error) {
	n, err := p.Node(ctx, id)
	if err != nil {
		return n, err
	}
	if away(n.Status) {
		why := "it has to be back first"
		if q.On {
			why = "what it ran is placed elsewhere anyway"
		}
		return n, api.Errorf(api.NodeUnreachable, "node %s is %s: %s", n.Name, n.Status, why)
	}
	q.By = api.CallerOf(ctx).Name
	err = p.Ask(ctx, n.ID, q, func(a rpc.Answer) error { done(&n, a); return nil })
	return n, err
}

// serveAmend drains, cordons, resumes or labels this node, as q says.
func (p *Requests) serveAmend(ctx context.Context, q rpc.Question) rpc.Answer {
	change := core.Resume()
	switch {
	case q.Op == "cordon":
		change = core.Cordon()
	case q.Op == "label":
		change = core.Label(q.Labels)
	case q.On:
		change = core.Drain(q.Draining)
	}
	var a rpc.Answer
	_, err := p.WriteOne(ctx, "the member record of node "+p.Config.Name, func(now time.Time) (*gossip.Record, error) {
		next, changed, err := p.Core.Amend(change, now)
		if err != nil {
			return nil, err
		}
		if a.Labels = next.Labels; !changed {
			return nil, nil
		}
		r, err := next.Record(now)
		return &r, err
	})
	a.Error = rpc.AsError(err)
	return a
}
