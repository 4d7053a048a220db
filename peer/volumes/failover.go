package volumes

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// This file executes the steps of a failover: a node promotes its copies, and the old primary is demoted to a copy.

// askCopies asks other nodes how recent their copies of the volumes are, and whether they could become the primary. The responses are
// stored in the effect.
func (m *Manager) askCopies(ctx context.Context, e *effect.AskCopies) error {
	e.Found = map[api.NodeID]effect.CopyState{}
	for node, resp := range callEach(ctx, m, rpc.CopyState, e.At, rpc.VolumesRequest{Volumes: e.Volumes}) {
		e.Found[node] = resp.Decode()
	}
	return ctx.Err()
}

// readSnapshotTime finds out how recent this node's copies of e.Volumes are, and whether they are damaged. It sets
// e.SnapshotTime and e.Damaged. The time is zero unless all copies have the same complete snapshot.
func (m *Manager) readSnapshotTime(ctx context.Context, e *effect.ReadSnapshotTime) error {
	if !m.canCopy {
		return nil
	}

	snapshotTime, damaged, err := m.inspectSnapshot(ctx, e.Volumes)
	if errors.Is(err, snapshot.ErrDamaged) {
		// Even the copy's list of files is unreadable.
		e.SnapshotTime = time.Time{}
		e.Damaged = true
		return nil
	}

	e.SnapshotTime = snapshotTime
	e.Damaged = len(damaged) > 0
	return err
}

// inspectSnapshot returns the common snapshot time of this node's copies of the volumes. If there is such a snapshot,
// it also lists what is damaged in it.
func (m *Manager) inspectSnapshot(ctx context.Context, names []string) (time.Time, []string, error) {
	snapshotTime, err := m.replicator.SnapshotTime(ctx, names)
	if err != nil || snapshotTime.IsZero() {
		return snapshotTime, nil, err
	}

	damaged, err := m.replicator.Damaged(ctx, names)
	return snapshotTime, damaged, err
}

// serveCopyState reports whether this node is a candidate for a failover of the requested volumes. The response has the snapshot time of
// the local copies, whether they are damaged, whether the node has capacity, and whether a promotion is already in progress.
func (m *Manager) serveCopyState(ctx context.Context, req rpc.VolumesRequest) (rpc.CopyStateResponse, error) {
	if len(req.Volumes) == 0 {
		return rpc.CopyStateResponse{}, nil
	}

	local := &effect.ReadSnapshotTime{Volumes: req.Volumes}
	if err := m.readSnapshotTime(ctx, local); err != nil {
		return rpc.CopyStateResponse{}, err
	}

	result := effect.CopyState{SnapshotTime: local.SnapshotTime, Damaged: local.Damaged}
	m.state.Read(func(c *core.Core) {
		now := time.Now()
		result.HasCapacity = c.Volumes.CanRunTasks(req.Volumes, now)
		result.Promoting = c.Volumes.Promoting(req.Volumes, now)
	})
	return rpc.EncodeCopyState(result), nil
}

// promoteCopies turns a node's copies of e.Volumes into writable volumes, and sets e.SnapshotTime to the time of their
// data. The node is e.On, or this node if e.On is empty.
func (m *Manager) promoteCopies(ctx context.Context, e *effect.PromoteCopies) (err error) {
	if e.On != "" {
		e.SnapshotTime, err = m.promoteOn(ctx, e.On, rpc.PromoteRequest{Volumes: e.Volumes, Damaged: e.Damaged})
		return err
	}
	if !m.canCopy {
		return errNoVolumes
	}

	m.stopReaders(ctx, e.Volumes)
	e.SnapshotTime, err = m.replicator.Promote(ctx, e.Volumes)
	return err
}

// demote turns this node's former primary volumes into copies after a failover.
func (m *Manager) demote(ctx context.Context, e *effect.DemoteVolumes) (err error) {
	e.Demoted, err = m.replicator.Demote(ctx, replicate.Demotion{Volumes: e.Volumes, TasksLeftAt: e.Left, FinalSnapshotTime: e.Sent})
	return err
}
