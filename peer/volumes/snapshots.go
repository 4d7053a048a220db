package volumes

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// This file serves requests about the earlier snapshots that the copies on this node keep.

// serveListSnapshots lists the restorable snapshots in this node's copy of a volume. The request must name exactly one volume.
func (m *Manager) serveListSnapshots(ctx context.Context, req rpc.VolumesRequest) (resp rpc.VolumesResponse, _ error) {
	if !m.canCopy || len(req.Volumes) != 1 {
		return resp, nil
	}

	snapshots, err := m.replicator.Snapshots(ctx, req.Volumes[0])
	if err != nil {
		return resp, err
	}
	return rpc.VolumesResponse{Volumes: []api.VolumeCopy{{Name: req.Volumes[0], Node: m.state.ID, Past: snapshots}}}, nil
}

// serveRestoreVolume creates a new volume on this node, and fills it from a snapshot in the local copy of another volume. The new volume is
// placed on the same disk as the copy.
func (m *Manager) serveRestoreVolume(ctx context.Context, req rpc.RestoreVolumeRequest) (none rpc.Empty, _ error) {
	if !m.canCopy || req.Volume == nil || len(req.From) != 1 {
		return none, errNoVolumes
	}

	volume, err := m.replicator.OnSameDisk(ctx, req.From[0], req.Volume.Source)
	if err == nil {
		if _, err := m.serveCreateVolume(ctx, rpc.CreateVolumeRequest{Volume: &volume}); err != nil {
			return none, err
		}
		err = m.replicator.Restore(ctx, req.From[0], volume.Source, req.At)
	}
	if err != nil {
		return none, api.Errorf(api.Invalid, "node %s cannot restore volume %s: %v", m.cfg.Name, req.From[0], err)
	}
	return none, nil
}
