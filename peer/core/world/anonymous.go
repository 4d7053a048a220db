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

// This file says which anonymous volumes a task has, and where they are. Package policy says when they leave their node, and
// anonymous_shared.go which other tasks mount them.

// Storage lists all storage of slot k of j, sorted by path: what the job specifies, and the anonymous volumes that the task has or
// shares with another task.
func (w *World) Storage(j *record.Job, k record.SlotKey) []api.Storage {
	all := j.Spec.Storage(k.Slot)
	add := func(s api.Storage) {
		all = slices.DeleteFunc(all, func(specified api.Storage) bool { return specified.Path == s.Path })
		all = append(all, s)
	}

	if own := w.AnonymousOf(j, k); own != nil {
		for _, v := range own.Volumes {
			add(v.Storage())
		}
	}
	for _, shared := range w.SharedWith(j, k) {
		for _, v := range shared.Volumes {
			s := v.Storage()
			s.ReadOnly = shared.ReadOnly
			add(s)
		}
	}

	slices.SortFunc(all, func(a, b api.Storage) int { return cmp.Compare(a.Path, b.Path) })
	return all
}

// RecordsAnonymous reports whether the table records the anonymous volumes of the task of spec with that index. Those of a global job
// never leave their nodes, and those of a one-off command end with it. The tasks of a batch job share theirs on each node.
func RecordsAnonymous(spec *api.Job, slot int) bool {
	kind := record.LifecycleOf(spec)
	if kind.Global || spec.Labels[api.LabelLike] != "" {
		return false
	}
	return !kind.Batch || slot == 0 || IsStep(spec)
}

// IsStep reports whether spec is a step of pre_start, whose anonymous volumes are those of its service.
func IsStep(spec *api.Job) bool { return spec.Labels[api.LabelPreStartOf] != "" }

// AnonymousOf returns the anonymous volumes with which slot k of j goes on, or nil if it has none.
func (w *World) AnonymousOf(j *record.Job, k record.SlotKey) *record.AnonymousSet {
	if j == nil || IsStep(&j.Spec) {
		return nil
	}
	return w.AnonymousFor(&j.Spec, k).Only(func(v record.AnonymousVolume) bool { return !v.Idle && j.Spec.Keeps(v.Storage()) })
}

// AnonymousFor returns the anonymous volumes that a container of spec at slot k can inherit, whether or not it mounts them. It returns
// nil if there are none.
func (w *World) AnonymousFor(spec *api.Job, k record.SlotKey) *record.AnonymousSet {
	if w.Anonymous == nil || w.Bug == planted.ForgetsAnonymous {
		return nil
	}

	owner := w.AnonymousOwner(spec, k)
	set := w.Anonymous(owner.Pin())
	if !set.Exists() || set.Project != spec.Project() || !RecordsAnonymous(spec, k.Slot) {
		return nil
	}

	// A node of an earlier release may have run the task since, and has recorded nothing.
	a := w.Slots(owner)
	if a != nil && a.Owner() != set.Node && !a.StartedAt.IsZero() && set.Predates(a) {
		return nil
	}

	return set.Only(func(v record.AnonymousVolume) bool {
		if v.Named {
			return w.Index.Volume(record.VolumeKey{Name: v.Name, Engine: set.Engine}).Exists()
		}
		return set.Incarnation == owner.Incarnation || set.Incarnation == 0
	})
}

// AnonymousOwner returns the slot under which the anonymous volumes of slot k of spec are recorded. That is k, except for a step of
// pre_start. The incarnation is 0 if the step's service does not exist yet.
func (w *World) AnonymousOwner(spec *api.Job, k record.SlotKey) record.SlotKey {
	if !IsStep(spec) {
		return k
	}

	name := spec.Labels[api.LabelPreStartOf]
	if service := w.Job(name); service != nil && !service.Removed {
		return service.Slot(k.Slot)
	}
	return record.SlotKey{Job: name, Slot: k.Slot}
}

// UnrecordedPaths lists the paths at which the attempt a of j has anonymous volumes, as far as the slot's own record and the job tell. That
// is all there is to go by if a node of an earlier release has run the task.
func (w *World) UnrecordedPaths(j *record.Job, a *record.Assignment) []string {
	paths := a.AnonymousPaths()
	if a.StartedAt.IsZero() || w.Bug == planted.ForgetsAnonymous {
		return paths
	}

	for _, v := range j.Spec.AnonymousVolumes() {
		if !slices.Contains(paths, v.Target) {
			paths = append(paths, v.Target)
		}
	}
	return paths
}

// IsWithinReach reports whether a task of j can still count on the node and the engine that have set.
func (w *World) IsWithinReach(j *record.Job, set *record.AnonymousSet) bool {
	n := w.Node(set.Node)
	lostAt, lost := n.LostDrivers[j.Spec.Driver]
	if lost && w.Now.Sub(lostAt) >= DriverGrace {
		return false
	}
	return n.PresenceAt(w.Now, time.Duration(j.Spec.FailoverAfter)) != Gone
}

// IsUnwelcome reports whether n drains or leaves, or the placement rules of j keep slot k off it.
func (w *World) IsUnwelcome(j *record.Job, k record.SlotKey, n *Node) bool {
	if a := w.Slots(k); a != nil && a.Owner() == n.ID {
		return n.Moving() || w.WhyMisplaced(j, a) != nil
	}
	return n.Moving() || w.WhyMisfit(j, n) != nil
}

// anonymousHolder returns the node with set, the anonymous volumes of slot k of j, if the next attempt should be there, and else nil.
func (w *World) anonymousHolder(j *record.Job, k record.SlotKey, set *record.AnonymousSet) *Holders {
	if set.GivenUp || !w.IsWithinReach(j, set) || w.IsUnwelcome(j, k, w.Node(set.Node)) {
		return nil
	}
	return &Holders{Nodes: []api.NodeID{set.Node}, Why: w.DescribeAnonymous(set)}
}

// DescribeAnonymous says, for users, which node has set.
func (w *World) DescribeAnonymous(set *record.AnonymousSet) *reason.Reason {
	return reason.New(reason.HasData, w.NameOf(set.Node), reason.List(set.Paths()))
}
