package volumes

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// This file updates the replicas of volumes on other nodes, and serves requests about the replicas on this node.

// movePause is how long a task may be paused while its replica on the node to which it migrates is updated. It is about to stop anyway.
const movePause = 10 * time.Second

// acceptsReplica reports whether this node takes a replica of a volume from that primary, and returns the incarnation to give it.
func (m *Manager) acceptsReplica(volume string, primary peer.ID) (incarnation int64, ok bool) {
	m.state.Update(func(c *core.Core) {
		incarnation, ok = c.Volumes.AcceptsReplica(volume, rpc.NodeID(primary), time.Now())
	})
	return incarnation, ok
}

// volumeFacts returns what the table says about a volume on this node, for the packages that replicate and migrate it.
func (m *Manager) volumeFacts(volume string) replicate.Known {
	var restored string
	if m.isRestored() {
		restored = m.cfg.Secret.ClusterID() + " "
	}

	return state.Get(m.state, func(c *core.Core) replicate.Known {
		known := replicate.Known{Node: m.cfg.Name, Tenure: restored + c.Volumes.Term(volume), Restored: restored}
		if own := c.Volumes.OwnRecord(volume); own != nil {
			known.Incarnation, known.Left = int64(own.Stamp.Major), own.LeftAt
		}
		return known
	})
}

// inspectVolumes finds out which volumes of this node are lost, and which mount points are below the others.
func (m *Manager) inspectVolumes(ctx context.Context, e *effect.InspectVolumes) (err error) {
	e.Lost, e.Mounts, err = m.replicator.Inspect(ctx, e.Volumes)
	for _, name := range e.Volumes {
		if m.revive(ctx, name) != nil {
			e.Lost = append(e.Lost, name)
		}
	}
	return cmp.Or(err, ctx.Err())
}

// updateReplicas sends a new snapshot of volumes to their replicas on other nodes, and notes in e how each has fared.
func (w *worker) updateReplicas(ctx context.Context, e *effect.UpdateReplicas) error {
	u := replicate.Update{Volumes: e.Volumes, Jobs: e.Jobs, MaxPause: e.MaxPause}
	for _, id := range e.To {
		to, err := w.state.RPC.PeerID(id)
		if err != nil {
			return err
		}
		u.To = append(u.To, to)
	}

	updated, err := w.replicator.Update(ctx, u)
	e.SnapshotTime = updated.At
	e.Failed = map[api.NodeID]string{}
	e.Refused = nil
	e.Incarnations, e.Newer = map[api.NodeID]map[string]int64{}, nil

	for i, id := range e.To {
		e.Incarnations[id] = updated.Made[u.To[i]]
		failure := cmp.Or(updated.Failed[u.To[i]], err)
		if errors.Is(failure, replicate.ErrNewer) {
			e.Newer = append(e.Newer, id)
		}
		if failure == nil {
			continue
		}

		e.Failed[id] = failure.Error()
		if errors.Is(failure, replicate.ErrRefused) {
			e.Refused = append(e.Refused, id)
		}
	}
	return ctx.Err()
}

// verifyReplicas fails if a replica of the volumes on one of the nodes differs from its checksums.
func (w *worker) verifyReplicas(ctx context.Context, e effect.VerifyReplicas) error {
	for _, node := range e.On {
		for _, volume := range e.Volumes {
			found, err := w.verifyAt(ctx, node, volume, func(string) {})
			if err != nil {
				return err
			}
			if found.State == api.CopyDamaged {
				return snapshot.ErrDamaged
			}
		}
	}
	return nil
}

// migrateReplicated does one round of a migration of volumes that have replicas: it updates the replicas on the target node. After
// the last round, that node promotes them.
func (w *worker) migrateReplicated(ctx context.Context, e *effect.MigrateVolumes, to peer.ID) error {
	report := w.progress()
	u := replicate.Update{
		Volumes: slices.Sorted(maps.Keys(e.Volumes)), Jobs: e.Jobs, To: []peer.ID{to}, MaxPause: movePause, Last: e.Last,
		Progress: func(detail string) { report(api.Running, detail) },
	}

	// The copy is about to become the primary, so repair it while the tasks still run.
	if !e.Last {
		if err := w.repairReplicas(ctx, e.To, u); err != nil {
			return err
		}
	}

	updated, err := w.replicator.Update(ctx, u)
	e.Newer = errors.Is(updated.Failed[to], replicate.ErrNewer)
	if err = cmp.Or(err, updated.Failed[to]); err != nil || !e.Last {
		return err
	}

	at, err := w.promoteOn(ctx, e.To, rpc.PromoteRequest{Volumes: u.Volumes, Planned: true})
	if err == nil && at.Before(updated.At) { // the task would lose its last writes
		err = errors.New("the copy on the target node is out of date")
	}
	e.Incarnations, e.SnapshotTime = updated.Made[to], updated.At
	return err
}

// promoteOn has a node promote its replicas of volumes, and returns their snapshot time.
func (m *Manager) promoteOn(ctx context.Context, node api.NodeID, req rpc.PromoteRequest) (at time.Time, err error) {
	resp, err := rpc.Promote.Allow(volumes.PromoteLimit).Call(ctx, m.state.RPC, node, req)
	for _, v := range resp.Volumes {
		at = *v.Shows
	}
	return at, err
}

// servePromote makes this node's replicas of volumes the primaries. The tasks that read the replicas end first.
func (m *Manager) servePromote(ctx context.Context, req rpc.PromoteRequest) (resp rpc.VolumesResponse, err error) {
	if !m.canCopy {
		return resp, errNoVolumes
	}

	m.endReaders(ctx, req.Volumes)
	at, err := m.replicator.PromoteWith(ctx, req.Volumes, replicate.PromoteOptions{Planned: req.Planned, Damaged: req.Damaged})
	if err != nil {
		return resp, api.Errorf(api.NotMovable, "node %s cannot use its copy of %s: %v", m.cfg.Name, strings.Join(req.Volumes, ", "), err)
	}
	return rpc.VolumesResponse{Volumes: []api.VolumeCopy{{Name: req.Volumes[0], Shows: record.TimeOrNil(at)}}}, nil
}

// serveListReplicas returns the snapshot times of this node's replicas of one volume group or, if no volume is named, of all groups.
func (m *Manager) serveListReplicas(ctx context.Context, req rpc.VolumesRequest) (resp rpc.VolumesResponse, _ error) {
	if !m.canCopy {
		return resp, nil
	}

	groups := [][]string{req.Volumes}
	if len(req.Volumes) == 0 {
		groups = volumes.OwnReplicas(m.state.View())
	}

	for _, names := range groups {
		group := m.describeReplicas(ctx, names)
		for _, name := range slices.Sorted(slices.Values(names)) {
			entry := group
			if group.Shows == nil && len(names) > 1 { // whole data must not look like a transfer that was never finished
				entry = m.describeReplicas(ctx, []string{name})
				if entry.Shows != nil {
					entry.Reason = reason.Join(entry.Reason,
						"no automatic failover: this node lacks the same snapshot of the other volumes that the tasks use")
				}
			}
			entry.Name = name
			resp.Volumes = append(resp.Volumes, entry)
		}
	}
	return resp, nil
}

// describeReplicas returns the snapshot time that this node's replicas of volumes have in common, or why there is none. The result has
// no Name.
func (m *Manager) describeReplicas(ctx context.Context, names []string) api.VolumeCopy {
	found := &effect.ReadSnapshotTime{Volumes: names}
	err := m.readSnapshotTime(ctx, found)
	if err == nil && found.SnapshotTime.IsZero() {
		err = m.replicator.CheckPromotable(ctx, names)
	}

	v := api.VolumeCopy{Node: m.state.ID, NodeName: m.cfg.Name, Copy: true}
	switch {
	case err != nil:
		v.Reason = err.Error()
	case found.Damaged:
		v.Shows = record.TimeOrNil(found.SnapshotTime)
		v.Reason = "damaged: files are missing or differ from their checksums, and will be fetched again when the primary is reachable"
	case found.SnapshotTime.IsZero():
		v.Reason = "not complete yet"
	default:
		v.Shows = record.TimeOrNil(found.SnapshotTime)
	}
	return v
}
