package loop

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// Reply answers a question that another node asks for its own work. Known is false if the question is about something
// else.
func (p *Loop) Reply(ctx context.Context, from api.NodeID, q rpc.Question) (a rpc.Answer, known bool) {
	slot := record.SlotKey{Job: q.Job, Incarnation: q.Life, Slot: q.Slot}
	switch q.Op {
	case "time":
		a.Time = time.Now().UnixMilli()
	case "bye":
		p.Lock()
		p.Core.Goodbye(from, q.Boot, q.For, time.Now())
		p.Unlock()
		p.Wake()
	case "release":
		if to := q.Owner; to != "" {
			q.Owner = ""
			a.Error = rpc.AsError(p.Tell(ctx, to, q))
		} else {
			p.release(action.Release{Key: slot, Epoch: q.Epoch, Job: q.Stamp})
		}
	case "restart":
		t, err := p.restart(slot, q.Epoch)
		a.Task, a.Error = &t, rpc.AsError(err)
	case "copied":
		a = p.copied(ctx, q.Names)
	case "promise":
		a = p.promise(ctx, from, q.Pleas)
	case "own volumes":
		a = p.ownVolumes(ctx, q)
	case "create volume":
		a = p.createVolume(ctx, q)
	case "restore volume":
		a = p.restoreVolume(ctx, q)
	case "past":
		a = p.past(ctx, q)
	case "copies":
		a = p.ownCopies(ctx, q)
	case "aside":
		a = p.ownAsides(ctx)
	case "copy now":
		a = p.copyNow(from, q)
	case "take copies":
		a = p.takeOwnCopies(ctx, q)
	case "event":
		p.noteEvent(from, q.Event)
	case "engine":
		a = p.ownEngine(ctx, q)
	case "on":
		a.On = p.takesCare(q.Job, q.Life)
	default:
		return a, false
	}
	return a, true
}
