package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Two kinds of task mount another task's anonymous volumes. A pre_start step mounts the volumes of its service. A job with volumes_from
// mounts the volumes of the first task of each job that it names. Like a sidecar, such a task must run on the same node as the task that
// owns the volumes.

// A SharedSet is a set of anonymous volumes that one task mounts and another task owns.
type SharedSet struct {
	*record.AnonymousSet
	Owner    record.SlotKey
	ReadOnly bool
}

// SharesAnonymous reports whether the job's tasks may mount the anonymous volumes of other tasks.
func SharesAnonymous(spec *api.Job) bool {
	return IsPreStartStep(spec) || spec.Labels[api.LabelVolumesFrom] != ""
}

// SharedWith lists the anonymous volumes that the slot mounts from other tasks, as a pre_start step or through volumes_from. If the job has
// its own mount at a path, that mount takes precedence.
func (w *World) SharedWith(j *record.Job, k record.SlotKey) (all []SharedSet) {
	if j == nil || !SharesAnonymous(&j.Spec) || j.Lifecycle().Global || w.Anonymous == nil {
		return nil
	}

	// If several tasks have a volume at the same path, the first one wins.
	taken := map[string]bool{}
	add := func(set *record.AnonymousSet, owner record.SlotKey, readOnly bool) {
		set = set.Only(func(v record.AnonymousVolume) bool { return !taken[v.Path] })
		if set == nil {
			return
		}
		for _, v := range set.Volumes {
			taken[v.Path] = true
		}
		all = append(all, SharedSet{set, owner, readOnly})
	}

	if IsPreStartStep(&j.Spec) {
		add(w.serviceAnonymousSet(j, k), w.AnonymousOwner(&j.Spec, k), false)
	}

	for _, source := range j.Spec.VolumesFrom() {
		owner := w.Job(source.Job)

		// Volumes are shared only between jobs of the same project.
		if owner == nil || owner.Removed || owner.Spec.Project() == "" || owner.Spec.Project() != j.Spec.Project() {
			continue
		}

		set := w.AnonymousOf(owner.ForSlot(0), owner.Slot(0))
		if set != nil && w.Node(set.Node).IsMember() {
			visible := func(v record.AnonymousVolume) bool { return v.Name != "" && !j.Spec.MountsAt(v.Path) }
			add(set.Only(visible), owner.Slot(0), source.ReadOnly)
		}
	}
	return all
}

// serviceAnonymousSet returns the anonymous volumes that a pre_start step mounts from its service, or nil. The job and slot are the step's
// own.
func (w *World) serviceAnonymousSet(j *record.Job, k record.SlotKey) *record.AnonymousSet {
	set := w.AnonymousFor(&j.Spec, k).Only(func(v record.AnonymousVolume) bool {
		return !v.Idle && (j.Spec.Keeps(v.Storage()) || v.Declared && !j.Spec.MountsAt(v.Path))
	})
	if set == nil || !w.IsWithinReach(j, set) {
		return nil // the service would start without them too
	}

	// A deploy that moves the service to another node runs its steps there. The step may then go without a disposable volume such as
	// node_modules, but never without a volume that the image declares with VOLUME.
	holders := w.DataHolders(j, k)
	canRunThere := holders == nil && w.WhyConstraintUnmet(j, w.Node(set.Node)) == nil ||
		holders != nil && slices.Contains(holders.Nodes, set.Node)
	if !canRunThere && !set.HasDeclared() {
		return nil
	}
	return set
}

// withShared restricts a slot to the node that stores the anonymous volumes it mounts from other tasks. The given holders are the nodes
// with the slot's own data, or nil if it has none. If no node meets all requirements, the result lists no nodes and explains why.
func (w *World) withShared(j *record.Job, k record.SlotKey, holders *Holders) *Holders {
	for _, shared := range w.SharedWith(j, k) {
		why := reason.New(reason.HasSharedVolumes, w.NameOf(shared.Node), shared.Owner, reason.List(shared.Paths()))
		misfit := w.WhyConstraintUnmet(j, w.Node(shared.Node))

		switch {
		case holders == nil && misfit != nil:
			return &Holders{Why: reason.New(reason.SharedVolumesMisplaced, why, misfit, shared.Owner), Sidecar: true}
		case holders == nil:
			holders = &Holders{Nodes: []api.NodeID{shared.Node}, Why: why, Sidecar: true}
		case slices.Contains(holders.Nodes, shared.Node):
			holders = &Holders{Nodes: []api.NodeID{shared.Node}, Why: holders.Why, Sidecar: true}
		default:
			return &Holders{Why: reason.New(reason.SharedVolumesSplit, holders.Why, why, shared.Owner), Sidecar: true}
		}
	}
	return holders
}
