package world

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file finds a task's anonymous volumes and the node that stores them. Package policy decides when they migrate, and
// anonymous_shared.go finds the other tasks that mount them.

// Storage lists everything that the slot's task stores data in, sorted by path. That includes the mounts in the job's spec, the task's own
// anonymous volumes, and the anonymous volumes that it shares with other tasks.
func (w *World) Storage(j *record.Job, k record.SlotKey) []api.Storage {
	all := j.Spec.Storage(k.Slot)
	addOrReplace := func(s api.Storage) {
		all = slices.DeleteFunc(all, func(specified api.Storage) bool { return specified.Path == s.Path })
		all = append(all, s)
	}

	if own := w.AnonymousOf(j, k); own != nil {
		for _, v := range own.Volumes {
			addOrReplace(v.Storage())
		}
	}
	for _, shared := range w.SharedWith(j, k) {
		for _, v := range shared.Volumes {
			s := v.Storage()
			s.ReadOnly = shared.ReadOnly
			addOrReplace(s)
		}
	}

	slices.SortFunc(all, func(a, b api.Storage) int { return cmp.Compare(a.Path, b.Path) })
	return all
}

// RecordsAnonymous reports whether the table tracks the anonymous volumes of the job's task in the given slot.
//
// Global jobs are not tracked, because their volumes never leave their nodes. Nor are one-off commands, whose volumes are removed with
// them. The tasks of a batch job share their volumes on each node, so only slot 0 is tracked, unless the job is a pre_start step.
func RecordsAnonymous(spec *api.Job, slot int) bool {
	kind := record.LifecycleOf(spec)
	if kind.Global || spec.Labels[api.LabelLike] != "" {
		return false
	}
	return !kind.Batch || slot == 0 || IsPreStartStep(spec)
}

// IsPreStartStep reports whether the job is a pre_start step. Such a step uses the anonymous volumes of the service that it prepares.
func IsPreStartStep(spec *api.Job) bool { return spec.Labels[api.LabelPreStartOf] != "" }

// AnonymousOf returns the recorded anonymous volumes that the slot's task mounts and will keep using, or nil if there are none.
func (w *World) AnonymousOf(j *record.Job, k record.SlotKey) *record.AnonymousSet {
	if j == nil || IsPreStartStep(&j.Spec) {
		return nil
	}
	return w.AnonymousFor(&j.Spec, k).Only(func(v record.AnonymousVolume) bool { return !v.Idle && j.Spec.Keeps(v.Storage()) })
}

// AnonymousFor returns the anonymous volumes that a new container in the slot can inherit, whether or not the spec mounts them. It returns
// nil if there are none.
func (w *World) AnonymousFor(spec *api.Job, k record.SlotKey) *record.AnonymousSet {
	if w.Anonymous == nil || w.Bug == planted.ForgetsAnonymous { // only the simulator plants bugs
		return nil
	}

	owner := w.AnonymousOwner(spec, k)
	set := w.Anonymous(owner.Pin())
	if !set.Exists() || set.Project != spec.Project() || !RecordsAnonymous(spec, k.Slot) {
		return nil
	}

	// Ignore the record if the task has since run on another node. Older versions of orch do that without updating the record.
	a := w.Slots(owner)
	if a != nil && a.Owner() != set.Node && !a.StartedAt.IsZero() && set.Predates(a) {
		return nil
	}

	// A volume with a name of its own lasts until it is removed. Any other belongs to one incarnation of the job. Incarnation 0 means that
	// a pre_start step created the volume before its service existed.
	return set.Only(func(v record.AnonymousVolume) bool {
		if v.Named {
			return w.Index.Volume(record.VolumeKey{Name: v.Name, Engine: set.Engine}).Exists()
		}
		return set.Incarnation == owner.Incarnation || set.Incarnation == 0
	})
}

// AnonymousOwner returns the slot under which a task's anonymous volumes are recorded. That is normally the task's own slot, but a
// pre_start step uses the matching slot of its service. If that service does not exist yet, the returned key has incarnation 0.
func (w *World) AnonymousOwner(spec *api.Job, k record.SlotKey) record.SlotKey {
	if !IsPreStartStep(spec) {
		return k
	}

	name := spec.Labels[api.LabelPreStartOf]
	if service := w.Job(name); service != nil && !service.Removed {
		return service.Slot(k.Slot)
	}
	return record.SlotKey{Job: name, Slot: k.Slot}
}

// UnrecordedPaths lists the container paths of a task's anonymous volumes, using only the assignment and the job's spec. It is the fallback
// for tasks that ran under an older version of orch, which wrote no separate record of anonymous volumes.
func (w *World) UnrecordedPaths(j *record.Job, a *record.Assignment) []string {
	paths := a.AnonymousPaths()
	if a.StartedAt.IsZero() || w.Bug == planted.ForgetsAnonymous { // only the simulator plants bugs
		return paths
	}

	for _, v := range j.Spec.AnonymousVolumes() {
		if !slices.Contains(paths, v.Target) {
			paths = append(paths, v.Target)
		}
	}
	return paths
}

// IsWithinReach reports whether a set of anonymous volumes still counts as available to the job. It does not if its node is considered
// dead, or if the job's driver has been broken on that node for [DriverGrace].
func (w *World) IsWithinReach(j *record.Job, set *record.AnonymousSet) bool {
	n := w.Node(set.Node)
	lostAt, lost := n.LostDrivers[j.Spec.Driver]
	if lost && w.Now.Sub(lostAt) >= DriverGrace {
		return false
	}
	return n.PresenceAt(w.Now, time.Duration(j.Spec.FailoverAfter)) != Gone
}

// ShouldLeaveNode reports whether the slot should not run on the node, because the node is draining or leaving, or because the job's
// placement rules exclude it.
func (w *World) ShouldLeaveNode(j *record.Job, k record.SlotKey, n *Node) bool {
	if a := w.Slots(k); a != nil && a.Owner() == n.ID {
		return n.IsEvacuating() || w.WhyMisplaced(j, a) != nil
	}
	return n.IsEvacuating() || w.WhyConstraintUnmet(j, n) != nil
}

// anonymousHolder returns the node that stores the slot's anonymous volumes, if the slot's next task should run there. It returns nil if
// the volumes were abandoned or are unavailable, or if the slot has to leave that node.
func (w *World) anonymousHolder(j *record.Job, k record.SlotKey, set *record.AnonymousSet) *Holders {
	if set.GivenUp || !w.IsWithinReach(j, set) || w.ShouldLeaveNode(j, k, w.Node(set.Node)) {
		return nil
	}
	return &Holders{Nodes: []api.NodeID{set.Node}, Why: w.DescribeAnonymous(set)}
}

// DescribeAnonymous returns a message for users that names the node which stores the set of anonymous volumes.
func (w *World) DescribeAnonymous(set *record.AnonymousSet) *reason.Reason {
	return reason.New(reason.HasData, w.NameOf(set.Node), reason.List(set.Paths()))
}
