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

// This file updates the copies of volumes on other nodes, and serves requests about the copies on this node.

// movePause is how long a migrating task may be paused while the copy on the target node is updated. A long pause is acceptable, because
// the task is about to stop anyway.
const movePause = 10 * time.Second

// acceptsReplica reports whether this node accepts a copy of the volume from the given primary, and returns the incarnation for the copy.
func (m *Manager) acceptsReplica(volume string, primary peer.ID) (incarnation int64, ok bool) {
	m.state.Update(func(c *core.Core) {
		incarnation, ok = c.Volumes.AcceptsReplica(volume, rpc.NodeID(primary), time.Now())
	})
	return incarnation, ok
}

// volumeFacts returns what the table says about a volume on this node, for the packages that replicate and migrate it.
func (m *Manager) volumeFacts(volume string) replicate.Known {
	// After a restore from a backup, the prefix distinguishes this cluster's copies from the copies of the backed-up cluster.
	var clusterPrefix string
	if m.isRestored() {
		clusterPrefix = m.cfg.Secret.ClusterID() + " "
	}

	return state.Get(m.state, func(c *core.Core) replicate.Known {
		known := replicate.Known{Node: m.cfg.Name, Tenure: clusterPrefix + c.Volumes.Term(volume), Restored: clusterPrefix}
		if own := c.Volumes.OwnRecord(volume); own != nil {
			known.Incarnation, known.Left = int64(own.Stamp.Major), own.LeftAt
		}
		return known
	})
}

// inspectVolumes determines which of the given volumes this node has lost, and finds the mount points inside the remaining volumes. The
// results are stored in the effect.
func (m *Manager) inspectVolumes(ctx context.Context, e *effect.InspectVolumes) (err error) {
	e.Lost, e.Mounts, err = m.replicator.Inspect(ctx, e.Volumes)

	// A volume also counts as lost if it has to be recovered from the copy stored beside it, and the recovery fails.
	for _, name := range e.Volumes {
		if m.fillFromReplica(ctx, name) != nil {
			e.Lost = append(e.Lost, name)
		}
	}
	return cmp.Or(err, ctx.Err())
}

// updateReplicas sends a new snapshot of the volumes to the nodes that hold copies. The outcome for each node is stored in the effect, so a
// failed update is not returned as an error.
func (w *worker) updateReplicas(ctx context.Context, e *effect.UpdateReplicas) error {
	update := replicate.Update{Volumes: e.Volumes, Jobs: e.Jobs, MaxPause: e.MaxPause}
	for _, id := range e.To {
		peerID, err := w.state.RPC.PeerID(id)
		if err != nil {
			return err
		}
		update.To = append(update.To, peerID)
	}

	result, err := w.replicator.Update(ctx, update)
	e.SnapshotTime = result.At
	e.Failed = map[api.NodeID]string{}
	e.Refused = nil
	e.Incarnations, e.Newer = map[api.NodeID]map[string]int64{}, nil

	// An error of the update as a whole counts as a failure for every node.
	for i, id := range e.To {
		e.Incarnations[id] = result.Made[update.To[i]]
		failure := cmp.Or(result.Failed[update.To[i]], err)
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

// verifyReplicas asks each of the given nodes to verify its copies of the volumes. It returns [snapshot.ErrDamaged] as soon as a copy does
// not match its checksums.
func (w *worker) verifyReplicas(ctx context.Context, e effect.VerifyReplicas) error {
	for _, node := range e.On {
		for _, volume := range e.Volumes {
			result, err := w.verifyAt(ctx, node, volume, func(string) {})
			if err != nil {
				return err
			}
			if result.State == api.CopyDamaged {
				return snapshot.ErrDamaged
			}
		}
	}
	return nil
}

// migrateReplicated runs one round of moving replicated volumes to the target node, by updating the copies there. After the last round, the
// target promotes its copies to primaries.
func (w *worker) migrateReplicated(ctx context.Context, e *effect.MigrateVolumes, target peer.ID) error {
	report := w.progress()
	update := replicate.Update{
		Volumes: slices.Sorted(maps.Keys(e.Volumes)), Jobs: e.Jobs, To: []peer.ID{target}, MaxPause: movePause, Last: e.Last,
		Progress: func(detail string) { report(api.Running, detail) },
	}

	// The copy is about to become the primary, so repair it while the tasks still run.
	if !e.Last {
		if err := w.repairReplicas(ctx, e.To, update); err != nil {
			return err
		}
	}

	updated, err := w.replicator.Update(ctx, update)
	e.Newer = errors.Is(updated.Failed[target], replicate.ErrNewer)
	if err = cmp.Or(err, updated.Failed[target]); err != nil || !e.Last {
		return err
	}

	promotedSnapshot, err := w.promoteOn(ctx, e.To, rpc.PromoteRequest{Volumes: update.Volumes, Planned: true})
	if err == nil && promotedSnapshot.Before(updated.At) { // the task would lose its last writes
		err = errors.New("the copy on the target node is out of date")
	}
	e.Incarnations, e.SnapshotTime = updated.Made[target], updated.At
	return err
}

// promoteOn asks a node to turn its copies of the volumes into primaries, and returns the snapshot time of their data.
func (m *Manager) promoteOn(ctx context.Context, node api.NodeID, req rpc.PromoteRequest) (snapshotTime time.Time, err error) {
	resp, err := rpc.Promote.Allow(volumes.PromoteLimit).Call(ctx, m.state.RPC, node, req)
	for _, v := range resp.Volumes {
		snapshotTime = *v.Shows
	}
	return snapshotTime, err
}

// servePromote turns this node's copies of the requested volumes into primaries, and returns their snapshot time. It first stops any tasks
// that are reading the copies.
func (m *Manager) servePromote(ctx context.Context, req rpc.PromoteRequest) (resp rpc.VolumesResponse, err error) {
	if !m.canCopy {
		return resp, errNoVolumes
	}

	m.stopReaders(ctx, req.Volumes)
	snapshotTime, err := m.replicator.PromoteWith(ctx, req.Volumes, replicate.PromoteOptions{Planned: req.Planned, Damaged: req.Damaged})
	if err != nil {
		return resp, api.Errorf(api.NotMovable, "node %s cannot use its copy of %s: %v", m.cfg.Name, strings.Join(req.Volumes, ", "), err)
	}
	return rpc.VolumesResponse{Volumes: []api.VolumeCopy{{Name: req.Volumes[0], Shows: record.TimeOrNil(snapshotTime)}}}, nil
}

// serveListReplicas lists this node's copies with their snapshot times. The requested volumes are treated as one group, which is a set of
// volumes that are snapshotted together. An empty request lists all groups.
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

			// If the group has no common snapshot, describe each copy separately. A complete copy must not look like an unfinished
			// transfer.
			if group.Shows == nil && len(names) > 1 {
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

// describeReplicas returns one listing entry for this node's copies of the named volumes. The entry has their common snapshot time, if any,
// and a reason if the copies are incomplete or damaged. The caller fills in the name.
func (m *Manager) describeReplicas(ctx context.Context, names []string) api.VolumeCopy {
	found := &effect.ReadSnapshotTime{Volumes: names}
	err := m.readSnapshotTime(ctx, found)
	if err == nil && found.SnapshotTime.IsZero() {
		// Look for a specific reason why there is no snapshot.
		err = m.replicator.CheckPromotable(ctx, names)
	}

	entry := api.VolumeCopy{Node: m.state.ID, NodeName: m.cfg.Name, Copy: true}
	switch {
	case err != nil:
		entry.Reason = err.Error()
	case found.Damaged:
		entry.Shows = record.TimeOrNil(found.SnapshotTime)
		entry.Reason = "damaged: files are missing or differ from their checksums, and will be fetched again when the primary is reachable"
	case found.SnapshotTime.IsZero():
		entry.Reason = "not complete yet"
	default:
		entry.Shows = record.TimeOrNil(found.SnapshotTime)
	}
	return entry
}
