package loop

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/volume/replicate"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
)

// This file carries out the steps by which a node takes over with its copies, and by which the earlier home becomes a copy.

// findCopies asks other nodes how good their copies of volumes are.
func (p *Loop) findCopies(ctx context.Context, e *effect.AskReplicas) error {
	e.Found = map[api.NodeID]effect.ReplicaState{}
	p.askEach(ctx, e.At, rpc.Question{Op: "copied", Names: e.Volumes}, func(from api.NodeID, a rpc.Answer) {
		e.Found[from] = a.Copied()
	})
	return ctx.Err()
}

// findMoment finds out how good the copies of volumes on this node are.
func (p *Loop) findMoment(ctx context.Context, e *effect.ReadSnapshotTime) (err error) {
	if p.copies == nil {
		return nil
	}
	var bad []string
	if e.SnapshotTime, err = p.copies.Moment(ctx, e.Volumes); err == nil && !e.SnapshotTime.IsZero() {
		bad, err = p.copies.Damaged(ctx, e.Volumes)
	}
	if e.Damaged = len(bad) > 0; errors.Is(err, snapshot.ErrDamaged) { // not even its names can be read
		e.SnapshotTime, e.Damaged, err = time.Time{}, true, nil
	}
	return err
}

// copied answers the question of findCopies.
func (p *Loop) copied(ctx context.Context, volumes []string) rpc.Answer {
	if len(volumes) == 0 {
		return rpc.Answer{}
	}
	e := &effect.ReadSnapshotTime{Volumes: volumes}
	if err := p.findMoment(ctx, e); err != nil {
		return rpc.Answer{Error: rpc.AsError(err)}
	}
	p.Lock()
	defer p.Unlock()
	now := time.Now()
	return rpc.CopiedAnswer(effect.ReplicaState{Moment: e.SnapshotTime, Damaged: e.Damaged, Room: p.Core.Volumes().HasRoom(volumes, now), Taking: p.Core.Volumes().Promoting(volumes, now)})
}

// takeCopies has this node or another one make its copies of volumes plain volumes.
func (p *Loop) takeCopies(ctx context.Context, e *effect.PromoteReplicas) (err error) {
	if e.On != "" {
		e.SnapshotTime, err = p.takeAt(ctx, e.On, rpc.Question{Names: e.Volumes, Damaged: e.Damaged})
		return err
	}
	if p.copies == nil {
		return errNoVolumes
	}
	p.endReaders(ctx, e.Volumes)
	e.SnapshotTime, err = p.copies.Take(ctx, e.Volumes)
	return err
}

// demote makes copies of volumes whose home this node was.
func (p *Loop) demote(ctx context.Context, e *effect.DemoteVolumes) (err error) {
	if p.copies == nil {
		return errNoVolumes
	}
	e.Demoted, err = p.copies.Demote(ctx, replicate.Demotion{Volumes: e.Volumes, Left: e.Left, Sent: e.Sent})
	return err
}
