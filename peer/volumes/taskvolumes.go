package volumes

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/trash"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file handles the anonymous volumes of tasks, which come from the VOLUME lines of images, for example. They have no volume records in
// the table, so each node queries its engine for them.

// How long a node waits for the containers that mount an anonymous volume, so that the volume can be deleted.
const (
	taskExitTimeout = time.Minute      // for a task that is stopping
	otherUserWait   = 10 * time.Second // for any other container, which may never exit
)

// taskVolumes lists the anonymous volumes on all nodes, sorted by name and node. A nonempty name limits the list to that volume. Each node
// gets extraTime beyond the usual timeout. If one fails, its error is returned with the volumes of the others.
func (m *Manager) taskVolumes(ctx context.Context, name string, extraTime time.Duration) ([]api.VolumeCopy, error) {
	selectVolumes := func(resp rpc.VolumesResponse) []api.VolumeCopy {
		if name == "" {
			return resp.Volumes
		}
		hasOtherName := func(entry api.VolumeCopy) bool { return entry.Name != name }
		return slices.DeleteFunc(resp.Volumes, hasOtherName)
	}
	entries, err := m.state.CollectFromAll(ctx, rpc.TaskVolumes.Allow(extraTime), rpc.Empty{}, selectVolumes)

	slices.SortFunc(entries, func(a, b api.VolumeCopy) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node))
	})
	return entries, err
}

// serveTaskVolumes lists the anonymous volumes of this node's own tasks.
func (m *Manager) serveTaskVolumes(ctx context.Context, _ rpc.Empty) (rpc.VolumesResponse, error) {
	driver := m.state.DriverWith[runtime.VolumeDriver]()
	if driver == nil {
		return rpc.VolumesResponse{}, nil
	}
	all, err := driver.TaskVolumes(ctx)
	if err != nil {
		return rpc.VolumesResponse{}, err
	}

	w := m.state.View()
	resp := rpc.VolumesResponse{Projects: map[string]string{}}
	for _, volume := range all {
		// Skip a volume that has a record: a job has since mounted it by name, so it is no longer anonymous.
		key := record.VolumeKey{Name: volume.Name, Engine: w.Engine}
		if w.Index.Volume(key).Exists() {
			continue
		}
		resp.Volumes = append(resp.Volumes, status.TaskVolume(w, volume))

		// The job may be removed. A later job of its name may be in another project.
		if job := w.Index.Job(volume.Job); job != nil && job.Incarnation() == volume.Incarnation {
			resp.Projects[volume.Name] = cmp.Or(job.Spec.Project(), api.DefaultProject)
		}
	}
	return resp, nil
}

// checkTaskVolumeOwner returns a Forbidden error unless each listed anonymous volume was created for a job of the caller's projects.
func (m *Manager) checkTaskVolumeOwner(ctx context.Context, entries []api.VolumeCopy) error {
	who := api.CallerOf(ctx)
	if who.Role == api.AdminRole {
		return nil
	}

	isOwnJob := func(name string) bool {
		job := m.state.View().Index.Job(name)
		return job != nil && who.Has(job.Spec)
	}
	for _, entry := range entries {
		if slices.ContainsFunc(entry.Jobs, isOwnJob) {
			continue
		}

		// Only the volume's node knows which of the jobs with one name it has belonged to.
		resp, err := rpc.TaskVolumes.Call(ctx, m.state.RPC, entry.Node, rpc.Empty{})
		if err != nil {
			return err
		}
		if !slices.Contains(who.Projects, resp.Projects[entry.Name]) {
			return api.Errorf(api.Forbidden, "volume %s does not belong to a project that token %s can access", entry.Name, who.Name).
				WithHint("ask an admin to remove it")
		}
	}
	return nil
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
	if jobs := borrowersOf(m.state.View(), m.containersMounting(req.Name)); len(jobs) > 0 {
		return rpc.Empty{}, world.VolumeBorrowed(req.Name, jobs)
	}
	return rpc.Empty{}, m.deleteTaskVolume(ctx, entry, req.Purge)
}

// containersMounting lists the containers of this node's tasks that mount an anonymous volume and have not exited.
func (m *Manager) containersMounting(name string) (users []action.Container) {
	listing := m.state.Get(func(c *core.Core) action.Listing { return c.Machine.Listing() })
	isThisVolume := func(mount runtime.AnonymousMount) bool { return mount.Volume == name }
	for _, container := range listing.Containers {
		if container.State != runtime.Exited && slices.ContainsFunc(container.Anonymous, isThisVolume) {
			users = append(users, container)
		}
	}
	return users
}

// borrowersOf returns the jobs with volumes_from that want one of the containers to keep running.
func borrowersOf(w *world.World, containers []action.Container) (jobs []string) {
	for _, container := range containers {
		slot := container.Key()
		job := w.Index.Job(slot.Job)
		isWanted := job != nil && job.Incarnation() == slot.Incarnation && job.WantsSlot(slot.Slot)
		if isWanted && len(job.Spec.VolumesFrom()) > 0 {
			jobs = append(jobs, slot.Job)
		}
	}
	slices.Sort(jobs)
	return slices.Compact(jobs)
}

// deleteTaskVolume deletes an anonymous volume from the local engine. A stopping task may still have the volume mounted,
// so the deletion is retried for up to taskExitTimeout.
func (m *Manager) deleteTaskVolume(ctx context.Context, volume api.VolumeCopy, purge bool) error {
	ctx, cancel := context.WithTimeout(ctx, taskExitTimeout)
	defer cancel()

	remove := func() error {
		if purge || !m.canCopy {
			return m.state.DriverWith[runtime.VolumeDriver]().RemoveTaskVolume(ctx, volume.Name)
		}
		if err := m.prepareTrash(ctx); err != nil {
			return err
		}
		entry, err := m.anonymousTrashEntry(ctx, volume)
		if err != nil {
			return err
		}
		return m.replicator.DeleteAnonymous(ctx, entry)
	}

	lastUsedByTask := time.Now()
	for {
		err := remove()
		if err == nil {
			return nil
		}
		if len(m.containersMounting(volume.Name)) > 0 {
			lastUsedByTask = time.Now()
		}

		isInUse := errors.Is(err, runtime.ErrVolumeInUse)
		isBlocked := errors.Is(err, erase.ErrMounted) || isInUse && time.Since(lastUsedByTask) >= otherUserWait
		if !isBlocked && timing.Sleep(ctx, time.Second) {
			continue
		}

		if isBlocked || isInUse {
			return api.Errorf(api.VolumeInUse, "node %s cannot delete volume %s: %v", m.cfg.Name, volume.Name, err)
		}
		return err
	}
}

// anonymousTrashEntry describes the deletion of an anonymous volume from this node.
func (m *Manager) anonymousTrashEntry(ctx context.Context, volume api.VolumeCopy) (trash.Entry, error) {
	entry := trash.Entry{
		Name:      trash.Name(volume.Name, volume.Engine, volume.CreatedAt),
		Volume:    volume.Name,
		Kind:      api.DeletedKindVolume,
		CreatedAt: volume.CreatedAt,
	}

	// Only the engine still knows the job, which has usually been removed.
	all, err := m.state.DriverWith[runtime.VolumeDriver]().TaskVolumes(ctx)
	if i := slices.IndexFunc(all, func(v runtime.TaskVolume) bool { return v.Name == volume.Name }); i >= 0 {
		entry.Job = all[i].Job
		entry.MountPath = all[i].Path
	}
	if job := m.state.View().Index.Job(entry.Job); job != nil {
		entry.Project = job.Spec.Project()
	}
	return entry, err
}
