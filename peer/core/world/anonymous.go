package world

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file finds a task's anonymous volumes and the node that stores them. Package policy decides when they migrate, and
// anonymous_shared.go finds the other tasks that mount them.

// Storage lists everything that the slot's task stores data in, sorted by path. That includes the mounts in the job's
// spec, the task's own anonymous volumes, and the anonymous volumes that it shares with other tasks.
func (w *World) Storage(job *record.Job, key record.SlotKey) []api.Storage {
	mounts := job.Spec.Storage(key.Slot)

	if own := w.MountedAnonymous(job, key); own != nil {
		for _, volume := range own.Volumes {
			mounts = setMount(mounts, volume.Storage())
		}
	}

	for _, shared := range w.SharedAnonymous(job, key) {
		for _, volume := range shared.Volumes {
			mount := volume.Storage()
			mount.ReadOnly = shared.ReadOnly
			mounts = setMount(mounts, mount)
		}
	}

	slices.SortFunc(mounts, func(a, b api.Storage) int { return cmp.Compare(a.Path, b.Path) })
	return mounts
}

// setMount adds a mount to the list, replacing any mount with the same path.
func setMount(mounts []api.Storage, mount api.Storage) []api.Storage {
	others := slices.DeleteFunc(mounts, func(old api.Storage) bool { return old.Path == mount.Path })
	return append(others, mount)
}

// RecordsAnonymous reports whether the cluster records where a task's anonymous volumes are stored, so that its next
// container can reuse them.
func RecordsAnonymous(spec *api.Job, slot int) bool {
	lifecycle := record.LifecycleOf(spec)
	if lifecycle.Global {
		return false // the volumes never leave their nodes
	}
	if spec.Labels[api.LabelLike] != "" {
		return false // the volumes of a one-off command are removed with it
	}
	if lifecycle.Batch {
		// Batch tasks share their volumes on each node, so slot 0 stands for all. A pre_start step is tracked per slot.
		return slot == 0 || IsPreStartStep(spec)
	}
	return true
}

// IsPreStartStep reports whether the job is a pre_start step. Such a step uses the anonymous volumes of the service
// that it prepares.
func IsPreStartStep(spec *api.Job) bool { return spec.Labels[api.LabelPreStartOf] != "" }

// MountedAnonymous returns the recorded anonymous volumes that the slot's task mounts and will keep using, or nil if there
// are none.
func (w *World) MountedAnonymous(job *record.Job, key record.SlotKey) *record.AnonymousSet {
	if job == nil || IsPreStartStep(&job.Spec) {
		return nil
	}

	set := w.InheritableAnonymous(&job.Spec, key)
	return set.Filter(func(volume record.AnonymousVolume) bool {
		return !volume.Unmounted && job.Spec.Keeps(volume.Storage())
	})
}

// InheritableAnonymous returns the anonymous volumes that a new container in the slot can inherit, whether or not the spec
// mounts them. It returns nil if there are none.
func (w *World) InheritableAnonymous(spec *api.Job, key record.SlotKey) *record.AnonymousSet {
	if w.AnonymousRecord == nil {
		return nil
	}

	ownerSlot := w.AnonymousOwner(spec, key)
	set := w.AnonymousRecord(ownerSlot.PinKey())
	if !set.Exists() || set.Project != spec.Project() {
		return nil
	}
	if !RecordsAnonymous(spec, key.Slot) {
		return nil
	}
	if isSetOutdated(set, w.AssignmentOf(ownerSlot)) {
		return nil
	}

	return set.Filter(func(volume record.AnonymousVolume) bool {
		return isInheritable(w, set, volume, ownerSlot.Incarnation)
	})
}

// isSetOutdated reports whether the task has run on another node since its anonymous volumes were recorded. Earlier releases have moved
// tasks without updating that record. The attempt may be nil.
func isSetOutdated(set *record.AnonymousSet, task *record.Assignment) bool {
	if task == nil || task.StartedAt.IsZero() {
		return false
	}
	return task.Owner() != set.Node && set.Predates(task)
}

// isInheritable reports whether a new container may reuse an anonymous volume. Most such volumes are not reused once
// their job is removed and recreated, which changes the job's incarnation number.
func isInheritable(w *World, set *record.AnonymousSet, volume record.AnonymousVolume, incarnation int64) bool {
	// A volume with a name of its own lasts until it is removed.
	if volume.Named {
		key := record.VolumeKey{Name: volume.Name, Engine: set.Engine}
		return w.Index.Volume(key).Exists()
	}

	// Incarnation 0 means that a pre_start step created the volume before its service existed.
	if set.Incarnation == 0 {
		return true
	}
	return set.Incarnation == incarnation
}

// AnonymousOwner returns the slot under which a task's anonymous volumes are recorded. That is normally the task's own
// slot, but a pre_start step uses the matching slot of its service. If that service does not exist yet, the returned
// key has incarnation 0.
func (w *World) AnonymousOwner(spec *api.Job, key record.SlotKey) record.SlotKey {
	if !IsPreStartStep(spec) {
		return key
	}

	serviceName := spec.Labels[api.LabelPreStartOf]
	service := w.Job(serviceName)
	if service == nil || service.Removed {
		return record.SlotKey{Job: serviceName, Slot: key.Slot}
	}
	return service.Slot(key.Slot)
}

// LegacyAnonymousPaths lists the container paths of a task's anonymous volumes, using only the assignment and the job's
// spec. It is the fallback for tasks that ran under an older version of orch, which wrote no separate record of
// anonymous volumes.
func (w *World) LegacyAnonymousPaths(job *record.Job, task *record.Assignment) []string {
	paths := task.AnonymousPaths()
	if task.StartedAt.IsZero() {
		return paths
	}

	for _, volume := range job.Spec.AnonymousVolumes() {
		if !slices.Contains(paths, volume.Target) {
			paths = append(paths, volume.Target)
		}
	}
	return paths
}

// IsAnonymousAvailable reports whether a set of anonymous volumes still counts as available to the job. It does not if its
// node is considered dead, or if the job's driver has been broken on that node for [DriverGrace].
func (w *World) IsAnonymousAvailable(job *record.Job, set *record.AnonymousSet) bool {
	node := w.Node(set.Node)
	downSince, down := node.DriverDownSince(job.Spec.Driver)
	if down && w.Now.Sub(downSince) >= DriverGrace {
		return false
	}

	// The volumes must not hold back a failover, which their node will not hear of.
	if node.IsCutOffFor(w.Now, healWait) {
		primary := w.PromotedVolume(job, job.Slot(set.Key.Slot))
		if primary != nil && primary.Key.Engine != set.Engine {
			return false
		}
	}
	return node.PresenceAt(w.Now, time.Duration(job.Spec.FailoverAfter)) != Gone
}

// ShouldLeaveNode reports whether the slot should not run on the node, because the node is draining or leaving, or
// because the job's placement rules exclude it.
func (w *World) ShouldLeaveNode(job *record.Job, key record.SlotKey, node *Node) bool {
	if node.IsEvacuating() {
		return true
	}

	task := w.AssignmentOf(key)
	if task != nil && task.Owner() == node.ID {
		return w.WhyMisplaced(job, task) != nil
	}
	return !w.MeetsConstraints(node, job)
}

// anonymousHolder returns the node that stores the slot's anonymous volumes, if the slot's next task should run there.
// It returns nil if the volumes were abandoned or are unavailable, or if the slot has to leave that node.
func (w *World) anonymousHolder(job *record.Job, key record.SlotKey, set *record.AnonymousSet) *Holders {
	if set.GivenUp || !w.IsAnonymousAvailable(job, set) {
		return nil
	}
	if w.ShouldLeaveNode(job, key, w.Node(set.Node)) {
		return nil
	}
	return &Holders{Nodes: []api.NodeID{set.Node}, Why: w.DescribeAnonymous(set)}
}

// DescribeAnonymous returns a message for users that names the node which stores the set of anonymous volumes.
func (w *World) DescribeAnonymous(set *record.AnonymousSet) *reason.Reason {
	return reason.New(reason.HasData, w.NameOf(set.Node), reason.List(set.Paths()))
}
