package loop

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/talk"
)

// This file carries out the steps by which a node takes over with its copies, and by which the earlier home keeps its later data.

// findCopies asks other nodes how good their copies of volumes are.
func (p *Loop) findCopies(ctx context.Context, e *core.FindCopies) error {
	e.Found = map[api.NodeID]core.Copied{}
	p.askEach(ctx, e.At, talk.Question{Op: "copied", Names: e.Volumes}, func(from api.NodeID, a talk.Answer) {
		found := core.Copied{Room: a.On}
		if a.Time != 0 {
			found.Moment = time.UnixMilli(a.Time)
		}
		e.Found[from] = found
	})
	return ctx.Err()
}

// copied answers that question: Time is the moment that the copies show, or 0, and On says whether there is room for their tasks.
func (p *Loop) copied(ctx context.Context, volumes []string) (a talk.Answer) {
	if p.copies == nil || len(volumes) == 0 {
		return a
	}
	at, err := p.copies.Moment(ctx, volumes)
	if err != nil {
		return talk.Answer{Error: talk.AsError(err)}
	}
	if !at.IsZero() {
		a.Time = at.UnixMilli()
	}
	p.Lock()
	defer p.Unlock()
	a.On = p.Core.HasRoom(volumes, time.Now())
	return a
}

// takeCopies makes the copies of volumes on this node plain volumes.
func (p *Loop) takeCopies(ctx context.Context, e *core.TakeCopies) (err error) {
	if p.copies == nil {
		return errNoVolumes
	}
	p.endReaders(ctx, e.Volumes)
	e.Moment, err = p.copies.Take(ctx, e.Volumes)
	return err
}

// setAside keeps what this node has written to a volume before another one took over.
func (p *Loop) setAside(ctx context.Context, e *core.SetAside) (err error) {
	if p.copies == nil {
		return errNoVolumes
	}
	e.Kept, err = p.copies.SetAside(ctx, e.Volume, e.As, e.Life, e.Moment)
	return err
}
