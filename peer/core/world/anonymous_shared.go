package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A step of pre_start mounts the anonymous volumes of its service, and a job with volumes_from those of the first task of each job that
// it names. Like a sidecar, such a task runs on the node of the other one.

// A SharedSet is the anonymous volumes that a task mounts of another one.
type SharedSet struct {
	*record.AnonymousSet
	Owner    record.SlotKey
	ReadOnly bool
}

// SharesAnonymous reports whether tasks of spec may mount the anonymous volumes of other tasks.
func SharesAnonymous(spec *api.Job) bool {
	return IsStep(spec) || spec.Labels[api.LabelVolumesFrom] != ""
}

// SharedWith lists the anonymous volumes of other tasks that slot k of j mounts. What j mounts itself at a path comes first.
func (w *World) SharedWith(j *record.Job, k record.SlotKey) (all []SharedSet) {
	if j == nil || !SharesAnonymous(&j.Spec) || j.Lifecycle().Global || w.Anonymous == nil {
		return nil
	}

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

	if IsStep(&j.Spec) {
		add(w.ofService(j, k), w.AnonymousOwner(&j.Spec, k), false)
	}

	for _, source := range j.Spec.VolumesFrom() {
		owner := w.Job(source.Job)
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

// ofService returns the anonymous volumes of its service that slot k of the step j mounts, or nil.
func (w *World) ofService(j *record.Job, k record.SlotKey) *record.AnonymousSet {
	set := w.AnonymousFor(&j.Spec, k).Only(func(v record.AnonymousVolume) bool {
		return !v.Idle && (j.Spec.Keeps(v.Storage()) || v.Declared && !j.Spec.MountsAt(v.Path))
	})
	if set == nil || !w.IsWithinReach(j, set) {
		return nil // the service would start without them too
	}

	// A deploy that takes the service to another node runs its steps there. That must not fail for a volume such as node_modules, but
	// a step does not run without the data of a VOLUME.
	own := w.DataHolders(j, k)
	canRunThere := own == nil && w.WhyMisfit(j, w.Node(set.Node)) == nil || own != nil && slices.Contains(own.Nodes, set.Node)
	if !canRunThere && !set.HasDeclared() {
		return nil
	}
	return set
}

// withShared narrows own, the holders of slot k of j or nil, to the node with the anonymous volumes that the slot shares.
func (w *World) withShared(j *record.Job, k record.SlotKey, own *Holders) *Holders {
	for _, shared := range w.SharedWith(j, k) {
		why := reason.New(reason.HasShared, w.NameOf(shared.Node), shared.Owner, reason.List(shared.Paths()))
		misfit := w.WhyMisfit(j, w.Node(shared.Node))

		switch {
		case own == nil && misfit != nil:
			return &Holders{Why: reason.New(reason.SharedMisfit, why, misfit, shared.Owner), Sidecar: true}
		case own == nil:
			own = &Holders{Nodes: []api.NodeID{shared.Node}, Why: why, Sidecar: true}
		case slices.Contains(own.Nodes, shared.Node):
			own = &Holders{Nodes: []api.NodeID{shared.Node}, Why: own.Why, Sidecar: true}
		default:
			return &Holders{Why: reason.New(reason.SharedApart, own.Why, why, shared.Owner), Sidecar: true}
		}
	}
	return own
}
