package volumes

import (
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
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// This file updates the copies of volumes on other nodes, and serves requests about the copies on this node.

// movePause is how long a migrating task may be paused while the copy on the target node is updated. A long pause is acceptable, because
// the task is about to stop anyway.
const movePause = 10 * time.Second

// acceptsCopy reports whether this node accepts a copy of the volume from the given primary, and returns the incarnation for the copy.
func (m *Manager) acceptsCopy(volume string, primary peer.ID) (incarnation int64, ok bool) {
	m.state.Update(func(c *core.Core) {
		incarnation, ok = c.Volumes.AcceptsCopy(volume, rpc.NodeID(primary), time.Now())
	})
	return incarnation, ok
}

// volumeInfo looks up a volume of this node in the cluster state, for packages replicate and migrate.
func (m *Manager) volumeInfo(volume string) replicate.VolumeInfo {
	// After a restore from a backup, the prefix distinguishes this cluster's copies from the copies of the backed-up cluster.
	var clusterPrefix string
	if m.isRestored() {
		clusterPrefix = m.cfg.Secret.ClusterID() + " "
	}

	return m.state.Get(func(c *core.Core) replicate.VolumeInfo {
		info := replicate.VolumeInfo{
			Node:           m.cfg.Name,
			Tenure:         clusterPrefix + c.Volumes.Term(volume),
			RestoredPrefix: clusterPrefix,
		}
		if own := c.Volumes.OwnRecord(volume); own != nil {
			info.Incarnation = int64(own.Stamp.Major)
			info.IsOriginal = own.IsOriginal()
			info.TasksLeftAt = own.LeftAt
		}
		return info
	})
}

// inspectVolumes checks e.Volumes on this node. It sets e.Lost to the volumes that are gone, and e.Mounts to the mount
// points inside the others.
func (m *Manager) inspectVolumes(ctx context.Context, e *effect.InspectVolumes) (err error) {
	e.Lost, e.Mounts, err = m.replicator.Inspect(ctx, e.Volumes)

	// A volume also counts as lost if it has to be recovered from the copy stored beside it, and the recovery fails.
	for _, name := range e.Volumes {
		if fillErr := m.fillFromCopy(ctx, name); fillErr != nil {
			e.Lost = append(e.Lost, name)
		}
	}

	if err != nil {
		return err
	}
	return ctx.Err()
}

// updateCopies sends a new snapshot of the volumes to the nodes that hold copies. The outcome for each node is stored in the effect, so a
// failed update is not returned as an error.
func (w *worker) updateCopies(ctx context.Context, e *effect.UpdateCopies) error {
	update := replicate.Update{Volumes: e.Volumes, Jobs: e.Jobs, MaxPause: e.MaxPause}
	for _, node := range e.To {
		peerID, err := w.state.RPC.PeerID(node)
		if err != nil {
			return err
		}
		update.To = append(update.To, peerID)
	}

	result, updateErr := w.replicator.Update(ctx, update)
	e.SnapshotTime = result.SnapshotTime
	e.Incarnations = map[api.NodeID]map[string]int64{}
	e.Failed = map[api.NodeID]string{}
	e.Refused = nil
	e.Newer = nil

	for i, node := range e.To {
		peerID := update.To[i]
		e.Incarnations[node] = result.Incarnations[peerID]

		if nodeErr := result.Failed[peerID]; nodeErr != nil {
			addUpdateFailure(e, node, nodeErr)
		} else if updateErr != nil {
			// An error of the update as a whole counts as a failure for every node.
			addUpdateFailure(e, node, updateErr)
		}
	}
	return ctx.Err()
}

// addUpdateFailure stores in the effect why the update of a node's copies has failed.
func addUpdateFailure(e *effect.UpdateCopies, node api.NodeID, err error) {
	e.Failed[node] = err.Error()
	if errors.Is(err, replicate.ErrNewer) {
		e.Newer = append(e.Newer, node)
	}
	if errors.Is(err, replicate.ErrRefused) {
		e.Refused = append(e.Refused, node)
	}
}

// verifyCopies asks each of the given nodes to verify its copies of the volumes. It returns [snapshot.ErrDamaged] as soon as a copy does
// not match its checksums.
func (w *worker) verifyCopies(ctx context.Context, e effect.VerifyCopies) error {
	ignoreProgress := func(string) {}
	for _, node := range e.On {
		for _, volume := range e.Volumes {
			result, err := w.verifyOnNode(ctx, node, volume, ignoreProgress)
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
		Volumes:      slices.Sorted(maps.Keys(e.Volumes)),
		Jobs:         e.Jobs,
		To:           []peer.ID{target},
		MaxPause:     movePause,
		TasksStopped: e.Last,
		Progress:     func(detail string) { report(api.Running, detail) },
	}

	// The copy is about to become the primary, so repair it while the tasks still run.
	if !e.Last {
		if err := w.repairCopies(ctx, e.To, update); err != nil {
			return err
		}
	}

	result, err := w.replicator.Update(ctx, update)
	targetErr := result.Failed[target]
	e.Newer = errors.Is(targetErr, replicate.ErrNewer)
	if err != nil {
		return err
	}
	if targetErr != nil {
		return targetErr
	}
	if !e.Last {
		return nil
	}

	e.Incarnations = result.Incarnations[target]
	e.SnapshotTime = result.SnapshotTime
	return w.promoteTarget(ctx, e.To, update.Volumes, result.SnapshotTime)
}

// promoteTarget promotes the copies on the target of a migration. It fails if they are older than the last update,
// because the task would lose its last writes.
func (m *Manager) promoteTarget(ctx context.Context, target api.NodeID, names []string, lastUpdate time.Time) error {
	snapshotTime, err := m.promoteOn(ctx, target, rpc.PromoteRequest{Volumes: names, Planned: true})
	if err != nil {
		return err
	}
	if snapshotTime.Before(lastUpdate) {
		return errors.New("the copy on the target node is out of date")
	}
	return nil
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
func (m *Manager) servePromote(ctx context.Context, req rpc.PromoteRequest) (rpc.VolumesResponse, error) {
	if !m.canCopy {
		return rpc.VolumesResponse{}, errNoVolumes
	}

	m.stopReaders(ctx, req.Volumes)

	opts := replicate.PromoteOptions{Planned: req.Planned, AcceptDamage: req.Damaged}
	snapshotTime, err := m.replicator.PromoteWith(ctx, req.Volumes, opts)
	if err != nil {
		return rpc.VolumesResponse{}, api.Errorf(api.NotMovable,
			"node %s cannot use its copy of volume %s: %v", m.cfg.Name, strings.Join(req.Volumes, ", "), err)
	}

	// The volumes share their snapshot time, so one entry is enough.
	entry := api.VolumeCopy{Name: req.Volumes[0], Shows: record.TimeOrNil(snapshotTime)}
	return rpc.VolumesResponse{Volumes: []api.VolumeCopy{entry}}, nil
}

// serveListCopies lists this node's copies with their snapshot times. The requested volumes are treated as one group, which is a set of
// volumes that are snapshotted together. An empty request lists all groups.
func (m *Manager) serveListCopies(ctx context.Context, req rpc.VolumesRequest) (rpc.VolumesResponse, error) {
	if !m.canCopy {
		return rpc.VolumesResponse{}, nil
	}
	if len(req.Volumes) > 0 {
		return rpc.VolumesResponse{Volumes: m.listGroup(ctx, req.Volumes)}, nil
	}

	var entries []api.VolumeCopy
	for _, group := range volumes.OwnCopies(m.state.View()) {
		entries = append(entries, m.listGroup(ctx, group)...)
	}
	return rpc.VolumesResponse{Volumes: entries}, nil
}

// listGroup lists this node's copies of volumes that are snapshotted together, sorted by name.
func (m *Manager) listGroup(ctx context.Context, names []string) []api.VolumeCopy {
	// An entry's Shows field is the time of the snapshot that all of its volumes have, or nil if there is none.
	groupEntry := m.describeCopies(ctx, names)
	lacksCommonSnapshot := len(names) > 1 && groupEntry.Shows == nil

	var entries []api.VolumeCopy
	for _, name := range slices.Sorted(slices.Values(names)) {
		entry := groupEntry
		if lacksCommonSnapshot {
			// The group's entry would list every copy as incomplete, even one that has a complete snapshot of its own.
			entry = m.describeSeparately(ctx, name)
		}
		entry.Name = name
		entries = append(entries, entry)
	}
	return entries
}

// describeSeparately returns the listing entry for one copy in a group that has no common snapshot.
func (m *Manager) describeSeparately(ctx context.Context, name string) api.VolumeCopy {
	entry := m.describeCopies(ctx, []string{name})
	if entry.Shows != nil {
		entry.Reason = reason.Join(entry.Reason,
			"no automatic failover: this node's copies of the tasks' volumes have no snapshot in common")
	}
	return entry
}

// describeCopies returns one listing entry for this node's copies of the named volumes. The entry has their common snapshot time, if any,
// and a reason if the copies are incomplete or damaged. The caller fills in the name.
func (m *Manager) describeCopies(ctx context.Context, names []string) api.VolumeCopy {
	entry := api.VolumeCopy{Node: m.state.ID, NodeName: m.cfg.Name, Copy: true}

	local := &effect.ReadSnapshotTime{Volumes: names}
	if err := m.readSnapshotTime(ctx, local); err != nil {
		entry.Reason = err.Error()
		return entry
	}

	incomplete := local.SnapshotTime.IsZero()
	if incomplete {
		// Look for a specific reason why there is no snapshot.
		if err := m.replicator.CheckPromotable(ctx, names); err != nil {
			entry.Reason = err.Error()
			return entry
		}
	}

	entry.Shows = record.TimeOrNil(local.SnapshotTime)
	if local.Damaged {
		entry.Reason = "damaged: files are missing or differ from their checksums, and will be fetched again when the primary is reachable"
	} else if incomplete {
		entry.Reason = "not complete yet"
	}
	return entry
}
