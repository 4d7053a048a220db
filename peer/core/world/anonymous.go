package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file says which anonymous volumes a task has, and where they are. anonymous_move.go says when they leave their node, and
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
	if w.Anonymous == nil || w.Bug.ForgetsAnonymous() {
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
	if a.StartedAt.IsZero() || w.Bug.ForgetsAnonymous() {
		return paths
	}

	for _, v := range j.Spec.AnonymousVolumes() {
		if !slices.Contains(paths, v.Target) {
			paths = append(paths, v.Target)
		}
	}
	return paths
}

// SlotWithAnonymous returns the slot that has the anonymous volume of that name on an engine, and that volume. Ok is false if no job
// has it.
func (w *World) SlotWithAnonymous(name, engine string) (k record.SlotKey, v record.AnonymousVolume, ok bool) {
	for key, set := range w.Index.Anonymous {
		i := slices.IndexFunc(set.Volumes, func(v record.AnonymousVolume) bool { return v.Name == name })
		j := w.Index.Jobs[key.Job]
		if i < 0 || set.Engine != engine || j == nil || j.Removed {
			continue
		}

		slot := j.Slot(key.Slot)
		found, _ := w.AnonymousFor(&j.Spec, slot).At(set.Volumes[i].Path)
		if found.Name == name && (!ok || slot.Compare(k) < 0) {
			k, v, ok = slot, found, true
		}
	}
	return k, v, ok
}

// SlotsWithAnonymousOn lists the slots whose anonymous volumes are on that node, sorted. It leaves out those beyond their job's number of
// tasks.
func (w *World) SlotsWithAnonymousOn(id api.NodeID) (slots []record.SlotKey) {
	if w.Index == nil {
		return nil
	}

	for key, set := range w.Index.Anonymous {
		if set.Node != id {
			continue
		}
		j := w.Index.Jobs[key.Job]
		if j == nil || j.Removed || !w.Index.CanRead(key.Job) || key.Slot >= max(1, j.Spec.Replicas) {
			continue
		}
		if k := j.Slot(key.Slot); w.AnonymousOf(j.ForSlot(k.Slot), k) != nil {
			slots = append(slots, k)
		}
	}

	slices.SortFunc(slots, record.SlotKey.Compare)
	return slots
}
