package volumes

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volumes/trash"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file handles the anonymous volumes of tasks, which come from the VOLUME lines of images, for example. They have no volume records in
// the table, so each node queries its engine for them.

// taskExitTimeout is how long a node waits for a task to exit so that the task's volume can be deleted.
const taskExitTimeout = time.Minute

// taskVolumes lists the anonymous volumes on all nodes, sorted by name and node. A nonempty name limits the list to that volume. Nodes that
// run an older release are skipped. Each node gets extraTime beyond the usual timeout. If one fails,
// its error is returned with the volumes of the others.
func (m *Manager) taskVolumes(ctx context.Context, name string, extraTime time.Duration) ([]api.VolumeCopy, error) {
	selectVolumes := func(resp rpc.VolumesResponse) []api.VolumeCopy {
		if name == "" {
			return resp.Volumes
		}
		hasOtherName := func(entry api.VolumeCopy) bool { return entry.Name != name }
		return slices.DeleteFunc(resp.Volumes, hasOtherName)
	}
	entries, err := state.CollectFromAll(ctx, m.state, rpc.TaskVolumes.Allow(extraTime), rpc.Empty{}, selectVolumes)

	slices.SortFunc(entries, func(a, b api.VolumeCopy) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node))
	})
	return entries, err
}

// serveTaskVolumes lists the anonymous volumes of this node's own tasks.
func (m *Manager) serveTaskVolumes(ctx context.Context, _ rpc.Empty) (rpc.VolumesResponse, error) {
	driver := state.DriverWith[runtime.VolumeDriver](m.state)
	if driver == nil {
		return rpc.VolumesResponse{}, nil
	}
	all, err := driver.TaskVolumes(ctx)
	if err != nil {
		return rpc.VolumesResponse{}, err
	}

	w := m.state.View()
	var entries []api.VolumeCopy
	for _, volume := range all {
		// Skip a volume that has a record: a job has since mounted it by name, so it is no longer anonymous.
		key := record.VolumeKey{Name: volume.Name, Engine: w.Engine}
		if w.Index.Volume(key).Exists() {
			continue
		}
		entries = append(entries, status.TaskVolume(w, volume))
	}
	return rpc.VolumesResponse{Volumes: entries}, nil
}

// removeTaskVolume deletes the listed anonymous volume from the given node, or from all nodes if node
// is empty. It returns the deleted entries.
func (m *Manager) removeTaskVolume(ctx context.Context, entries []api.VolumeCopy, node api.NodeID, purge bool) ([]api.VolumeCopy, error) {
	var removed []api.VolumeCopy
	for _, entry := range entries {
		if node != "" && entry.Node != node {
			continue
		}

		req := rpc.RemoveVolumeRequest{Name: entry.Name, Purge: purge}
		if _, err := rpc.RemoveTaskVolume.Allow(taskExitTimeout).Call(ctx, m.state.RPC, entry.Node, req); err != nil {
			return nil, err
		}
		removed = append(removed, entry)
	}
	return removed, nil
}

// serveRemoveTaskVolume deletes an anonymous volume on this node, unless a task uses it.
func (m *Manager) serveRemoveTaskVolume(ctx context.Context, req rpc.RemoveVolumeRequest) (rpc.Empty, error) {
	local, err := m.serveTaskVolumes(ctx, rpc.Empty{})
	if err != nil {
		return rpc.Empty{}, err
	}

	i := slices.IndexFunc(local.Volumes, func(entry api.VolumeCopy) bool { return entry.Name == req.Name })
	if i < 0 {
		return rpc.Empty{}, api.Errorf(api.VolumeNotFound, "node %s has no volume %.80q", m.cfg.Name, req.Name)
	}

	m.confirmIfStranded(req.Name)

	entry := local.Volumes[i]
	if entry.Used {
		return rpc.Empty{}, api.Errorf(api.VolumeInUse, "volume %s is used by %s", req.Name, entry.Jobs[0]).
			WithHint(reason.TryRemoveJob)
	}
	return rpc.Empty{}, m.deleteTaskVolume(ctx, entry, req.Purge)
}

// deleteTaskVolume deletes an anonymous volume from the local engine. A stopping task may still have the volume mounted,
// so the deletion is retried for up to taskExitTimeout.
func (m *Manager) deleteTaskVolume(ctx context.Context, volume api.VolumeCopy, purge bool) error {
	ctx, cancel := context.WithTimeout(ctx, taskExitTimeout)
	defer cancel()

	remove := func() error {
		if purge || !m.canCopy {
			return state.DriverWith[runtime.VolumeDriver](m.state).RemoveTaskVolume(ctx, volume.Name)
		}
		if err := m.prepareTrash(ctx); err != nil {
			return err
		}
		name := trash.Name(volume.Name, volume.Engine, volume.CreatedAt)
		return m.replicator.DeleteAnonymous(ctx, trash.Entry{Name: name, Volume: volume.Name, Kind: api.DeletedKindVolume})
	}

	for {
		err := remove()
		if err == nil {
			return nil
		}
		if !timing.Sleep(ctx, time.Second) {
			return err
		}
	}
}
