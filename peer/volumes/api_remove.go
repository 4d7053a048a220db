package volumes

// This file implements the request that removes a volume or one of its copies.

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/state"
)

// RemoveVolume removes a volume from the given node, or from all nodes if node is empty, and returns the removed entries. It implements
// [api.Service].
func (m *Manager) RemoveVolume(ctx context.Context, name, node string) ([]api.VolumeCopy, error) {
	if api.IsDeletedVolumeName(name) {
		return nil, api.Errorf(api.VolumeNotFound, "volume %s is already deleted", name).
			WithHint("to delete its data permanently, run: orch volume rm --purge %s", name)
	}
	const purge = false
	return m.removeVolume(ctx, name, node, purge)
}

// removeVolume removes a live volume. With purge, the nodes do not keep its data for a restore.
func (m *Manager) removeVolume(ctx context.Context, name, node string, purge bool) ([]api.VolumeCopy, error) {
	named, anonymous, err := m.findForRemoval(ctx, name)
	if err != nil {
		return nil, err
	}
	entries := slices.Concat(named, anonymous)
	if err := m.state.May(ctx, checkVolumeOwner, name); err != nil {
		return nil, err
	}
	if err := m.checkTaskVolumeOwner(ctx, anonymous); err != nil {
		return nil, err
	}

	nodeID, err := m.nodeToRemoveFrom(node, entries)
	if err != nil {
		return nil, err
	}

	// An anonymous volume has no volume record, so its node deletes it directly.
	removed, err := m.removeTaskVolume(ctx, anonymous, nodeID, purge)
	if err != nil {
		return nil, err
	}
	if len(removed) > 0 {
		return removed, nil
	}

	written, err := m.writeRemoval(ctx, name, m.removalBuilder(name, nodeID, entries, purge))
	if err != nil {
		return nil, m.adviseOnFoundData(err, name, nodeID)
	}
	return entriesWithRecord(name, entries, written), nil
}

// findForRemoval lists the recorded and the anonymous volumes with the name. Unlike a listing, it
// fails with VolumeNotFound only if all live nodes have looked, since clients take that to mean
// that the volume is gone.
func (m *Manager) findForRemoval(ctx context.Context, name string) (named, anonymous []api.VolumeCopy, err error) {
	if !api.ValidVolumeName(name) {
		return nil, nil, api.Errorf(api.VolumeNotFound, "invalid volume name %.80q", name)
	}
	if err := m.state.Ready(); err != nil {
		return nil, nil, err
	}

	named, err = status.Volumes(m.state.View(), name)
	if api.CodeOf(err) != api.VolumeNotFound {
		anonymous, _ = m.taskVolumes(ctx, name, 0) // a slow node must not hold up a recorded volume
		m.addDetails(ctx, name, named)
		return named, anonymous, err
	}

	anonymous, failure := m.taskVolumes(ctx, name, state.EngineWait)
	switch {
	case len(anonymous) > 0:
		return nil, anonymous, nil
	case failure != nil:
		return nil, nil, api.Errorf(api.NodeUnreachable, "cannot search all nodes for volume %s: %v", name, failure)
	}
	return nil, nil, err
}

// A recordBuilder builds the records for one attempt of a write to the table.
type recordBuilder = func(*core.Core, time.Time) ([]gossip.Record, error)

// writeRemoval marks a volume as removed in the cluster state, and retries if another node writes at the same time. It
// returns the records that build produced in all attempts.
func (m *Manager) writeRemoval(ctx context.Context, name string, build recordBuilder) ([]gossip.Record, error) {
	var written []gossip.Record
	_, err := m.state.WriteRecords(ctx, "volume "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		records, err := build(c, now)

		isRetry := len(written) > 0
		if isRetry && api.CodeOf(err) == api.VolumeNotFound {
			// The conflicting write recorded that a node has deleted the volume, so the removal is done.
			return nil, nil
		}

		written = append(written, records...)
		return records, err
	}, record.VolumePrefix+name+"/")
	return written, err
}

// entriesWithRecord narrows the listing of a volume to the entries that the given records refer to. This shows the user
// what a removal has affected. It reuses the entries slice.
func entriesWithRecord(name string, entries []api.VolumeCopy, records []gossip.Record) []api.VolumeCopy {
	recorded := map[string]bool{}
	for _, rec := range records {
		recorded[rec.Key] = rec.Removed
	}

	kept := entries[:0]
	for _, entry := range entries {
		recordKey := record.VolumeKey{Name: name, Engine: entry.Engine}.TableKey()
		if recorded[recordKey] {
			kept = append(kept, entry)
		}
	}
	return kept
}

// removalBuilder returns a function that builds the records to remove a volume from the given node, or from all nodes if
// node is empty.
func (m *Manager) removalBuilder(name string, node api.NodeID, entries []api.VolumeCopy, purge bool) recordBuilder {
	// A user who removes one copy has not agreed to lose data. If the copy has writes that exist nowhere else, withdraw
	// it instead, which preserves the data in a new volume.
	if diverged := m.divergedCopyOn(name, node, entries); diverged != nil {
		return func(c *core.Core, now time.Time) ([]gossip.Record, error) {
			return c.Volumes.WithdrawCopy(diverged.Key, now)
		}
	}

	return func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		if purge {
			return c.Volumes.PurgeVolume(name, node, now)
		}
		return c.Volumes.RemoveVolume(name, node, now)
	}
}

// divergedCopyOn returns the record of the node's copy of a volume, if that copy has writes that exist nowhere else.
// Otherwise it returns nil.
func (m *Manager) divergedCopyOn(name string, node api.NodeID, entries []api.VolumeCopy) *record.Volume {
	w := m.state.View()
	for _, entry := range entries {
		if !entry.LateWrites {
			continue
		}

		volume := w.Index.Volume(record.VolumeKey{Name: name, Engine: entry.Engine})
		if volume.IsCopy() && slices.Contains(w.NodesWithVolume(volume), node) {
			return volume
		}
	}
	return nil
}

// nodeToRemoveFrom resolves the node name or id that a user gave when removing a volume. It returns "" if no node was given, and fails if a
// live and a dead member share the name.
func (m *Manager) nodeToRemoveFrom(nameOrID string, entries []api.VolumeCopy) (api.NodeID, error) {
	if nameOrID == "" {
		return "", nil
	}

	liveOrDead := func(*world.Node) bool { return true }
	node, err := status.FindNodeFunc(m.state.View(), nameOrID, liveOrDead)
	if err == nil {
		return node.ID, nil
	}
	if api.CodeOf(err) != api.NodeNotFound {
		return "", err
	}

	// A volume can stay listed after its node has left the cluster, so also look among the volume's entries.
	var matches []api.NodeID
	for _, entry := range entries {
		if status.MatchesNodeExactly(nameOrID, entry.Node, entry.NodeName) && !slices.Contains(matches, entry.Node) {
			matches = append(matches, entry.Node)
		}
	}

	switch len(matches) {
	case 0:
		return "", err
	case 1:
		return matches[0], nil
	}
	return "", api.Errorf(api.AmbiguousName, "%q matches %d removed nodes", nameOrID, len(matches)).
		WithHint("use the node's ID; to find it, run: orch volume ls -o json")
}
