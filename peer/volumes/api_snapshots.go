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
	restoreWait = 24 * time.Hour   // for the data of a large volume
	undoWait    = 30 * time.Second // to remove a volume that has not got its data
)

// addSnapshots queries the nodes for the snapshots of a volume that they can restore, and adds the snapshots to entries.
func (m *Manager) addSnapshots(ctx context.Context, name string, entries []api.VolumeCopy) {
	if !slices.ContainsFunc(entries, func(v api.VolumeCopy) bool { return v.Copy }) {
		return
	}

	reports := state.ListFromAll(ctx, m.state, rpc.ListSnapshots, rpc.VolumesRequest{Volumes: []string{name}}, volumesIn)
	for i := range entries {
		for _, t := range reports {
			if v := &entries[i]; v.Copy && v.Node == t.Node {
				v.Past = t.Past
			}
		}
	}
}

// restoreVolume makes a new volume from a snapshot that a replica of another volume keeps.
func (m *Manager) restoreVolume(ctx context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	copies, err := m.Volume(ctx, v.From)
	if err != nil {
		return nil, err
	}

	// A restore must never overwrite an existing volume.
	if _, err := m.Volume(ctx, v.Name); api.CodeOf(err) != api.VolumeNotFound {
		if err == nil {
			err = api.Errorf(api.VolumeDiffers, "volume %s already exists: choose another name", v.Name)
		}
		return nil, err
	}

	if v.Node != "" {
		on, err := m.node(v.Node)
		if err != nil {
			return nil, err
		}
		copies = slices.DeleteFunc(copies, func(c api.VolumeCopy) bool { return c.Node != on.ID })
	}
	from, at, oldest := status.SnapshotAt(copies, v.At)
	if from == "" {
		return nil, noSnapshot(v, copies, oldest)
	}

	req := rpc.RestoreVolumeRequest{From: []string{v.From}, Volume: &api.Volume{Source: v.Name}, At: at}
	if _, err := rpc.RestoreVolume.Allow(restoreWait).Call(ctx, m.state.RPC, from, req); err != nil {
		// Remove the new volume, so that nobody mistakes partial data for the snapshot.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoWait)
		defer cancel()
		_, undoErr := m.state.WriteRecords(ctx, "volume "+v.Name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
			return c.Volumes.WithdrawVolume(v.Name, now)
		})
		if undoErr != nil {
			m.log.WithError(undoErr).WithField("volume", v.Name).
				Warn("failed to remove an incompletely restored volume; remove it with orch volume rm")
		}
		return nil, err
	}

	created, err := m.Volume(ctx, v.Name)
	for i := range created {
		created[i].Shows = &at
	}
	return created, err
}

// noSnapshot returns the error that no node has a snapshot for the time that v names. Oldest is the time of the oldest one, or zero.
func noSnapshot(v api.VolumeCreation, copies []api.VolumeCopy, oldest time.Time) error {
	if !oldest.IsZero() {
		return api.Errorf(api.VolumeNotFound, "volume %s has no snapshots before %s", v.From, oldest.UTC().Format(time.RFC3339)).
			WithHint("to list snapshots, run: orch volume history %s", v.From)
	}

	err := api.Errorf(api.VolumeNotFound, "volume %s has no copy to restore from", v.From)
	for _, c := range copies {
		if len(c.Jobs) > 0 && !c.Copy {
			return err.WithHint("to keep a copy with snapshots from now on, run: orch update %s --copies 1", c.Jobs[0])
		}
	}
	return err
}
