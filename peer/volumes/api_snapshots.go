package volumes

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

const (
	restoreWait = 24 * time.Hour   // timeout of a restore, long enough for a large volume
	undoWait    = 30 * time.Second // timeout for removing the new volume after a failed restore
)

// addSnapshots fills in the restorable snapshots of each copy among the entries of a volume, by querying all nodes.
func (m *Manager) addSnapshots(ctx context.Context, name string, entries []api.VolumeCopy) {
	if !slices.ContainsFunc(entries, func(entry api.VolumeCopy) bool { return entry.Copy }) {
		return
	}

	reports := state.ListFromAll(ctx, m.state, rpc.ListSnapshots, rpc.VolumesRequest{Volumes: []string{name}}, volumesIn)
	for i := range entries {
		for _, report := range reports {
			if entry := &entries[i]; entry.Copy && entry.Node == report.Node {
				entry.Past = report.Past
			}
		}
	}
}

// restoreVolume creates a new volume from a snapshot of another volume. Only copies keep snapshots, so the new volume is created on a node
// that has a copy of the source.
func (m *Manager) restoreVolume(ctx context.Context, creation api.VolumeCreation) ([]api.VolumeCopy, error) {
	copies, err := m.Volume(ctx, creation.From)
	if err != nil {
		return nil, err
	}

	// A restore must never overwrite an existing volume.
	if _, err := m.Volume(ctx, creation.Name); api.CodeOf(err) != api.VolumeNotFound {
		if err == nil {
			err = api.Errorf(api.VolumeDiffers, "volume %s already exists: choose another name", creation.Name)
		}
		return nil, err
	}

	// Choose the snapshot. If the user named a node, consider only the copy on that node.
	if creation.Node != "" {
		target, err := m.node(creation.Node)
		if err != nil {
			return nil, err
		}
		copies = slices.DeleteFunc(copies, func(c api.VolumeCopy) bool { return c.Node != target.ID })
	}
	node, snapshotTime, oldest := status.SnapshotAt(copies, creation.At)
	if node == "" {
		return nil, noSnapshot(creation, copies, oldest)
	}

	req := rpc.RestoreVolumeRequest{From: []string{creation.From}, Volume: &api.Volume{Source: creation.Name}, At: snapshotTime}
	if _, err := rpc.RestoreVolume.Allow(restoreWait).Call(ctx, m.state.RPC, node, req); err != nil {
		// Remove the new volume, so that nobody mistakes partial data for the snapshot.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoWait)
		defer cancel()
		_, undoErr := m.state.WriteRecords(ctx, "volume "+creation.Name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
			return c.Volumes.WithdrawVolume(creation.Name, now)
		})
		if undoErr != nil {
			m.log.WithError(undoErr).WithField("volume", creation.Name).
				Warn("failed to remove an incompletely restored volume; remove it with orch volume rm")
		}
		return nil, err
	}

	created, err := m.Volume(ctx, creation.Name)
	for i := range created {
		created[i].Shows = &snapshotTime
	}
	return created, err
}

// noSnapshot builds the error for a restore that found no snapshot at the requested time. The oldest argument is the time of the oldest
// available snapshot, or zero if the volume has no snapshots.
func noSnapshot(creation api.VolumeCreation, copies []api.VolumeCopy, oldest time.Time) error {
	if !oldest.IsZero() {
		return api.Errorf(api.VolumeNotFound, "volume %s has no snapshots before %s", creation.From, oldest.UTC().Format(time.RFC3339)).
			WithHint("to list snapshots, run: orch volume history %s", creation.From)
	}

	err := api.Errorf(api.VolumeNotFound, "volume %s has no copy to restore from", creation.From)
	for _, entry := range copies {
		if len(entry.Jobs) > 0 && !entry.Copy {
			return err.WithHint("to keep a copy with snapshots from now on, run: orch update %s --copies 1", entry.Jobs[0])
		}
	}
	return err
}
