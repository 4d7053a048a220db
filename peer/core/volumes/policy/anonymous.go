package policy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Anonymous volumes follow their task, but do not tie it to a node as named volumes do. As long as their node can send them, the task
// starts only on that node, and they migrate first if the task has to leave. If their node cannot send them, the task starts elsewhere
// without them.

// AnonymousRules decide when anonymous volumes follow their task to another node, and which of them a new container mounts.
type AnonymousRules struct {
	facts  anonymousFacts
	index  *index.Index
	engine string
	nodes  map[api.NodeID]*world.Node
}

// anonymousFacts is the part of [world.World] that [AnonymousRules] use.
type anonymousFacts interface {
	AnonymousFor(spec *api.Job, k record.SlotKey) *record.AnonymousSet
	AnonymousOf(j *record.Job, k record.SlotKey) *record.AnonymousSet
	AnyUp(h *world.Holders) bool
	EligibleHolders(h *world.Holders) []api.NodeID
	Holders(j *record.Job, k record.SlotKey) *world.Holders
	DrainTimedOut(n *world.Node) bool
	IsRunningOrDue(j *record.Job, k record.SlotKey) bool
	ShouldLeaveNode(j *record.Job, k record.SlotKey, n *world.Node) bool
	IsWithinReach(j *record.Job, set *record.AnonymousSet) bool
	NameOf(id api.NodeID) string
	Node(id api.NodeID) *world.Node
	SharedWith(j *record.Job, k record.SlotKey) (all []world.SharedSet)
}

// Anonymous returns the AnonymousRules for the given view of the cluster.
func Anonymous(w *world.World) AnonymousRules {
	return AnonymousRules{facts: w, index: w.Index, engine: w.Engine, nodes: w.Nodes}
}

// Following returns the slot's anonymous volumes if they must accompany its task to any new node. It returns nil if there are none, or if
// the task may start without them.
func (r AnonymousRules) Following(j *record.Job, k record.SlotKey) *record.AnonymousSet {
	set := r.facts.AnonymousOf(j, k)
	if set == nil || !r.facts.IsWithinReach(j, set) || r.WhyStay(set) != nil {
		return nil
	}
	if !r.facts.Node(set.Node).Up() && r.facts.Holders(j, k) != nil {
		return nil // a failover does not wait for them
	}
	return set
}

// WhyStay returns a reason if a set of anonymous volumes cannot follow its task to another node, or nil.
func (r AnonymousRules) WhyStay(set *record.AnonymousSet) *reason.Reason {
	if set.GivenUp {
		return reason.FromText(set.Error)
	}
	if r.facts.DrainTimedOut(r.facts.Node(set.Node)) {
		return reason.New(reason.AnonymousForced)
	}
	return r.WhyMigrationUnsupported()
}

// WhyMigrationUnsupported returns a reason if any live node is too old to support migrating anonymous volumes, or nil. Such a node would
// auction or accept a task regardless of where the task's volumes were sent.
func (r AnonymousRules) WhyMigrationUnsupported() *reason.Reason {
	var first *world.Node
	for _, n := range r.nodes {
		if n.Alive && !n.MovesAnonymous && (first == nil || n.ID < first.ID) {
			first = n
		}
	}

	if first == nil {
		return nil
	}
	return reason.New(reason.AnonymousOldNode, r.facts.NameOf(first.ID))
}

// MustLeave reports whether the slot's next task must run somewhere other than the node that stores its anonymous volumes. The target is
// the node on which the task has to run, or "" if an auction chooses.
func (r AnonymousRules) MustLeave(j *record.Job, k record.SlotKey, set *record.AnonymousSet) (target api.NodeID, must bool) {
	if holders := r.facts.Holders(j, k); holders != nil {
		if slices.Contains(holders.Nodes, set.Node) || !r.facts.AnyUp(holders) {
			return "", false // they move with the other data, if at all
		}
		return r.facts.EligibleHolders(holders)[0], true
	}
	return "", r.facts.ShouldLeaveNode(j, k, r.facts.Node(set.Node))
}

// AwaitsMove reports whether the slot's auction must wait until its anonymous volumes have migrated.
func (r AnonymousRules) AwaitsMove(j *record.Job, k record.SlotKey) bool {
	set := r.Following(j, k)
	if set == nil {
		return false
	}
	_, must := r.MustLeave(j, k, set)
	return must
}

// ToSend lists the slots whose anonymous volumes must migrate before the node counts as drained. A task that is not meant to run is left
// out if its migration keeps failing, so that it does not hold up the drain.
func (r AnonymousRules) ToSend(n *world.Node) []record.SlotKey {
	return slices.DeleteFunc(r.SlotsOn(n.ID), func(k record.SlotKey) bool {
		j := r.index.Jobs[k.Job].ForSlot(k.Slot)
		set := r.Following(j, k)
		return set == nil || set.Error != "" && !r.facts.IsRunningOrDue(j, k)
	})
}

// SlotWith finds the slot that owns the anonymous volume with the given name on an engine. If several slots share the volume, it returns
// the lowest. The last result is false if no job owns the volume.
func (r AnonymousRules) SlotWith(name, engine string) (k record.SlotKey, v record.AnonymousVolume, ok bool) {
	for key, set := range r.index.Anonymous {
		i := slices.IndexFunc(set.Volumes, func(v record.AnonymousVolume) bool { return v.Name == name })
		j := r.index.Jobs[key.Job]
		if i < 0 || set.Engine != engine || j == nil || j.Removed {
			continue
		}

		slot := j.Slot(key.Slot)
		found, _ := r.facts.AnonymousFor(&j.Spec, slot).At(set.Volumes[i].Path)
		if found.Name == name && (!ok || slot.Compare(k) < 0) {
			k, v, ok = slot, found, true
		}
	}
	return k, v, ok
}

// SlotsOn returns the sorted slots whose anonymous volumes are stored on the node. It omits slots beyond their job's current number of
// tasks.
func (r AnonymousRules) SlotsOn(id api.NodeID) (slots []record.SlotKey) {
	if r.index == nil {
		return nil
	}

	for key, set := range r.index.Anonymous {
		if set.Node != id {
			continue
		}
		j := r.index.Jobs[key.Job]
		if j == nil || j.Removed || !r.index.CanRead(key.Job) || key.Slot >= max(1, j.Spec.Replicas) {
			continue
		}
		if k := j.Slot(key.Slot); r.facts.AnonymousOf(j.ForSlot(k.Slot), k) != nil {
			slots = append(slots, k)
		}
	}

	slices.SortFunc(slots, record.SlotKey.Compare)
	return slots
}

// Mounts returns the anonymous volumes that a new container for the slot mounts on this node, both its own and any shared from other tasks.
// The driver adds the image's VOLUME paths.
func (r AnonymousRules) Mounts(j *record.Job, k record.SlotKey) (mounts []runtime.AnonymousMount) {
	inherited := r.InheritedVolumes(&j.Spec, k)
	for _, v := range j.Spec.AnonymousVolumes() {
		mount := runtime.AnonymousMount{Path: v.Target, Volume: inherited[v.Target], ReadOnly: v.ReadOnly}

		switch {
		case j.Spec.Labels[api.LabelLike] != "": // a one-off command
			mount.Temporary = true
		case mount.Volume == "" && (k.Slot == 0 || !world.RecordsAnonymous(&j.Spec, k.Slot)):
			mount.Volume = v.Source // further tasks get volumes of their own, as with Docker
		}
		mounts = append(mounts, mount)
	}

	for _, shared := range r.facts.SharedWith(j, k) {
		for _, v := range shared.Volumes {
			taken := slices.ContainsFunc(mounts, func(m runtime.AnonymousMount) bool { return m.Path == v.Path })
			if !taken && v.Name != "" && shared.Engine == r.engine {
				mounts = append(mounts, runtime.AnonymousMount{Path: v.Path, Volume: v.Name, ReadOnly: shared.ReadOnly, Shared: true})
			}
		}
	}
	return mounts
}

// InheritedVolumes returns the anonymous volumes on this node's engine that a new container for the slot reuses, as a map from container
// path to volume name.
func (r AnonymousRules) InheritedVolumes(spec *api.Job, k record.SlotKey) map[string]string {
	set := r.facts.AnonymousFor(spec, k)
	if set == nil || set.Engine != r.engine {
		return nil
	}

	names := map[string]string{}
	for _, v := range set.Volumes {
		names[v.Path] = v.Name
	}
	return names
}

// MountsByName returns the spec's volumes that are mounted under the name given in the spec. It omits each anonymous volume for which the
// given mounts substitute a different volume.
func MountsByName(spec *api.Job, mounts []runtime.AnonymousMount) []api.Volume {
	return slices.DeleteFunc(slices.Clone(spec.Volumes), func(v api.Volume) bool {
		return slices.ContainsFunc(mounts, func(m runtime.AnonymousMount) bool { return m.Path == v.Target && m.Volume != v.Source })
	})
}
