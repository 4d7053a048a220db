package requests

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
)

// MoveTask gives a task with data another home, see api.Service.
func (p *Requests) MoveTask(ctx context.Context, id string, m api.Moving) (api.Task, error) {
	if err := p.Ready(ctx); err != nil {
		return api.Task{}, err
	}
	t, err := p.Task(ctx, id)
	if err != nil {
		return api.Task{}, err
	}
	var to api.Node
	if m.Node != "" {
		if to, err = p.Node(ctx, m.Node); err != nil {
			return api.Task{}, err
		}
		if away(to.Status) {
			return api.Task{}, api.Errorf(api.NodeUnreachable, "node %s is %s: %s cannot run there", to.Name, to.Status, t.ID)
		}
	}
	k := core.SlotKey{Job: t.Job, Life: t.Life, Slot: t.Index}
	sent, note, err := p.sendTask(ctx, k, to)
	if err != nil {
		return api.Task{}, err
	}
	if sent {
		t.Home, t.Moves = to.ID, note
		return t, nil
	}
	if from, err := p.takeCopies(ctx, k, to); err != nil {
		return api.Task{}, err
	} else if from != "" {
		note = from
	}
	_, err = p.WriteData(ctx, "the home of "+t.ID, func(now time.Time) ([]gossip.Record, error) { return p.Core.Move(k, to, now) })
	if err != nil {
		return api.Task{}, err
	}
	t, err = p.Task(ctx, id)
	t.Moves = note
	return t, err
}

// away reports whether a node cannot be asked for anything.
func away(s api.NodeStatus) bool {
	return s == api.NodeFailed || s == api.NodeLeft || s == api.NodeRestarting
}
