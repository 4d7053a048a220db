package loop

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/copies"
	"github.com/exitae337/orchestergo/peer/copies/store"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/talk"
)

// This file carries out the steps by which a node takes over with its copies, and by which the earlier home becomes a copy.

// findCopies asks other nodes how good their copies of volumes are.
func (p *Loop) findCopies(ctx context.Context, e *core.FindCopies) error {
	e.Found = map[api.NodeID]core.Copied{}
	p.askEach(ctx, e.At, talk.Question{Op: "copied", Names: e.Volumes}, func(from api.NodeID, a talk.Answer) {
		e.Found[from] = a.Copied()
	})
	return ctx.Err()
}

// findMoment finds out how good the copies of volumes on this node are.
func (p *Loop) findMoment(ctx context.Context, e *core.FindMoment) (err error) {
	if p.copies == nil {
		return nil
	}
	var bad []string
	if e.Moment, err = p.copies.Moment(ctx, e.Volumes); err == nil && !e.Moment.IsZero() {
		bad, err = p.copies.Damaged(ctx, e.Volumes)
	}
	if e.Damaged = len(bad) > 0; errors.Is(err, store.ErrDamaged) { // not even its names can be read
		e.Moment, e.Damaged, err = time.Time{}, true, nil
	}
	return err
}

// copied answers the question of findCopies.
func (p *Loop) copied(ctx context.Context, volumes []string) talk.Answer {
	if len(volumes) == 0 {
		return talk.Answer{}
	}
	e := &core.FindMoment{Volumes: volumes}
	if err := p.findMoment(ctx, e); err != nil {
		return talk.Answer{Error: talk.AsError(err)}
	}
	p.Lock()
	defer p.Unlock()
	now := time.Now()
	return talk.CopiedAnswer(core.Copied{Moment: e.Moment, Damaged: e.Damaged, Room: p.Core.HasRoom(volumes, now), Taking: p.Core.Taking(volumes, now)})
}

// takeCopies has this node or another one make its copies of volumes plain volumes.
func (p *Loop) takeCopies(ctx context.Context, e *core.TakeCopies) (err error) {
	if e.On != "" {
		e.Moment, err = p.takeAt(ctx, e.On, talk.Question{Names: e.Volumes, Damaged: e.Damaged})
		return err
	}
	if p.copies == nil {
		return errNoVolumes
	}
	p.endReaders(ctx, e.Volumes)
	e.Moment, err = p.copies.Take(ctx, e.Volumes)
	return err
}

// demote makes copies of volumes whose home this node was.
func (p *Loop) demote(ctx context.Context, e *core.DemoteVolumes) (err error) {
	if p.copies == nil {
		return errNoVolumes
	}
	e.Demoted, err = p.copies.Demote(ctx, copies.Demotion{Volumes: e.Volumes, Left: e.Left, Sent: e.Sent})
	return err
}
