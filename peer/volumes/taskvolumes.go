package volumes

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file handles the anonymous volumes of tasks, which come from the VOLUME lines of images, for example. They have no volume records in
// the table, so each node queries its engine for them.

// taskExitTimeout is how long a node waits for a task to exit so that the task's volume can be deleted.
const taskExitTimeout = time.Minute

// taskVolumes lists the anonymous volumes on all nodes, sorted by name and node. A nonempty name limits the list to that volume. Nodes that
// do not respond or run an older release are skipped.
func (m *Manager) taskVolumes(ctx context.Context, name string) []api.VolumeCopy {
	out := state.ListFromAll(ctx, m.state, rpc.TaskVolumes, rpc.Empty{}, func(resp rpc.VolumesResponse) []api.VolumeCopy {
		return slices.DeleteFunc(resp.Volumes, func(v api.VolumeCopy) bool { return name != "" && v.Name != name })
	})
	slices.SortFunc(out, func(a, b api.VolumeCopy) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node)) })
	return out
}

// serveTaskVolumes lists the anonymous volumes of this node's own tasks.
func (m *Manager) serveTaskVolumes(ctx context.Context, _ rpc.Empty) (resp rpc.VolumesResponse, _ error) {
	d := state.DriverWith[runtime.VolumeDriver](m.state)
	if d == nil {
		return resp, nil
	}
	all, err := d.TaskVolumes(ctx)
	if err != nil {
		return resp, err
	}

	w := m.state.View()
	for _, v := range all {
		// Skip a volume that has a record: a job has since mounted it by name, so it is no longer anonymous.
		if !w.Index.Volume(record.VolumeKey{Name: v.Name, Engine: w.Engine}).Exists() {
			resp.Volumes = append(resp.Volumes, status.TaskVolume(w, v))
		}
	}
	return resp, nil
}

// removeTaskVolume deletes an anonymous volume from the given node, or from all nodes if node is empty. It returns the deleted entries.
func (m *Manager) removeTaskVolume(ctx context.Context, name string, node api.NodeID) ([]api.VolumeCopy, error) {
	entries := slices.DeleteFunc(m.taskVolumes(ctx, name), func(v api.VolumeCopy) bool { return node != "" && v.Node != node })
	for _, v := range entries {
		if _, err := rpc.RemoveTaskVolume.Allow(taskExitTimeout).Call(ctx, m.state.RPC, v.Node, rpc.RemoveVolumeRequest{Name: name}); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// serveRemoveTaskVolume deletes an anonymous volume on this node, unless a task uses it. A stopping task may still have the volume mounted,
// so the deletion is retried for up to taskExitTimeout.
func (m *Manager) serveRemoveTaskVolume(ctx context.Context, req rpc.RemoveVolumeRequest) (none rpc.Empty, _ error) {
	own, err := m.serveTaskVolumes(ctx, none)
	i := slices.IndexFunc(own.Volumes, func(v api.VolumeCopy) bool { return v.Name == req.Name })
	switch {
	case err != nil:
		return none, err
	case i < 0:
		return none, api.Errorf(api.VolumeNotFound, "node %s has no volume %.80q", m.cfg.Name, req.Name)
	case own.Volumes[i].Used:
		return none, api.Errorf(api.VolumeInUse, "volume %s is used by %s", req.Name, own.Volumes[i].Jobs[0]).
			WithHint("to remove a job with its volumes, run: orch rm --volumes JOB")
	}

	ctx, cancel := context.WithTimeout(ctx, taskExitTimeout)
	defer cancel()
	for {
		err := state.DriverWith[runtime.VolumeDriver](m.state).RemoveTaskVolume(ctx, req.Name)
		if err == nil {
			return none, nil
		}
		if !timing.Sleep(ctx, time.Second) {
			return none, err
		}
	}
}
