package volumes

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// This file executes the steps of a failover: a node promotes its replicas, and the old primary is demoted to a replica.

// askReplicas asks other nodes how recent their replicas of volumes are, and whether they could promote them.
func (m *Manager) askReplicas(ctx context.Context, e *effect.AskReplicas) error {
	e.Found = map[api.NodeID]effect.ReplicaState{}
	for from, resp := range callEach(ctx, m, rpc.ReplicaState, e.At, rpc.VolumesRequest{Volumes: e.Volumes}) {
		e.Found[from] = resp.Decode()
	}
	return ctx.Err()
}

// readSnapshotTime finds the snapshot time that this node's replicas of volumes have in common, and whether they are damaged.
func (m *Manager) readSnapshotTime(ctx context.Context, e *effect.ReadSnapshotTime) (err error) {
	if !m.canCopy {
		return nil
	}

	var damaged []string
	e.SnapshotTime, err = m.replicator.SnapshotTime(ctx, e.Volumes)
	if err == nil && !e.SnapshotTime.IsZero() {
		damaged, err = m.replicator.Damaged(ctx, e.Volumes)
	}

	e.Damaged = len(damaged) > 0
	if errors.Is(err, snapshot.ErrDamaged) { // not even its names can be read
		e.SnapshotTime = time.Time{}
		e.Damaged = true
		err = nil
	}
	return err
}

// serveReplicaState says how recent this node's replicas of volumes are, and whether it could promote them or is doing so.
func (m *Manager) serveReplicaState(ctx context.Context, req rpc.VolumesRequest) (resp rpc.ReplicaStateResponse, _ error) {
	if len(req.Volumes) == 0 {
		return resp, nil
	}

	e := &effect.ReadSnapshotTime{Volumes: req.Volumes}
	if err := m.readSnapshotTime(ctx, e); err != nil {
		return resp, err
	}

	found := effect.ReplicaState{SnapshotTime: e.SnapshotTime, Damaged: e.Damaged}
	m.state.Read(func(c *core.Core) {
		now := time.Now()
		found.Room, found.Promoting = c.Volumes.HasRoom(req.Volumes, now), c.Volumes.Promoting(req.Volumes, now)
	})
	return rpc.EncodeReplicaState(found), nil
}

// promoteReplicas has this node, or the one that e names, make its replicas of volumes the primaries.
func (m *Manager) promoteReplicas(ctx context.Context, e *effect.PromoteReplicas) (err error) {
	if e.On != "" {
		e.SnapshotTime, err = m.promoteOn(ctx, e.On, rpc.PromoteRequest{Volumes: e.Volumes, Damaged: e.Damaged})
		return err
	}
	if !m.canCopy {
		return errNoVolumes
	}

	m.endReaders(ctx, e.Volumes)
	e.SnapshotTime, err = m.replicator.Promote(ctx, e.Volumes)
	return err
}

// demote makes replicas of volumes whose primary this node was before a failover.
func (m *Manager) demote(ctx context.Context, e *effect.DemoteVolumes) (err error) {
	e.Demoted, err = m.replicator.Demote(ctx, replicate.Demotion{Volumes: e.Volumes, Left: e.Left, Sent: e.Sent})
	return err
}
