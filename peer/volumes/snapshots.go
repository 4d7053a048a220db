package volumes

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// This file serves requests about the earlier snapshots that the copies on this node keep.

// serveListSnapshots lists the snapshots of a volume that this node can restore. The request must name exactly one volume.
func (m *Manager) serveListSnapshots(ctx context.Context, req rpc.VolumesRequest) (resp rpc.VolumesResponse, _ error) {
	if !m.canCopy || len(req.Volumes) != 1 {
		return resp, nil
	}

	snapshots, err := m.replicator.History(ctx, req.Volumes[0])
	if err != nil {
		return resp, err
	}
	return rpc.VolumesResponse{Volumes: []api.VolumeCopy{{Name: req.Volumes[0], Node: m.state.ID, Past: snapshots}}}, nil
}

// serveRestoreVolume creates a new volume on this node, and fills it from a snapshot in the local copy of another volume. The new volume is
// placed on the same disk as the copy.
func (m *Manager) serveRestoreVolume(ctx context.Context, req rpc.RestoreVolumeRequest) (rpc.Empty, error) {
	validRequest := req.Volume != nil && len(req.From) == 1
	if !m.canCopy || !validRequest {
		return rpc.Empty{}, errNoVolumes
	}
	original := req.From[0]

	volume, err := m.replicator.OnSameDisk(ctx, original, req.Volume.Source)
	if err != nil {
		return rpc.Empty{}, m.cannotRestoreError(original, err)
	}
	if _, err := m.serveCreateVolume(ctx, rpc.CreateVolumeRequest{Volume: &volume}); err != nil {
		return rpc.Empty{}, err
	}

	if err := m.replicator.Restore(ctx, original, volume.Source, req.At); err != nil {
		return rpc.Empty{}, m.cannotRestoreError(original, err)
	}
	return rpc.Empty{}, nil
}

func (m *Manager) cannotRestoreError(volume string, cause error) error {
	return api.Errorf(api.Invalid, "node %s cannot restore volume %s: %v", m.cfg.Name, volume, cause)
}
