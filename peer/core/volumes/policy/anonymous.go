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

// Anonymous volumes follow their task, but do not bind it as named volumes do. While their node can send them, the task starts only
// there, and that node migrates them first if the task has to leave. If it cannot send them, the task starts elsewhere without them.

// AnonymousRules say when anonymous volumes follow their task to another node, and which of them a new container mounts.
type AnonymousRules struct {
	facts  anonymousFacts
	index  *index.Index
	engine string
	nodes  map[api.NodeID]*world.Node
}

// anonymousFacts is what [AnonymousRules] ask of a [world.World].
type anonymousFacts interface {
	AnonymousFor(spec *api.Job, k record.SlotKey) *record.AnonymousSet
	AnonymousOf(j *record.Job, k record.SlotKey) *record.AnonymousSet
	AnyUp(h *world.Holders) bool
	EligibleHolders(h *world.Holders) []api.NodeID
	Holders(j *record.Job, k record.SlotKey) *world.Holders
	IsDrainOver(n *world.Node) bool
	IsToRun(j *record.Job, k record.SlotKey) bool
	IsUnwelcome(j *record.Job, k record.SlotKey, n *world.Node) bool
	IsWithinReach(j *record.Job, set *record.AnonymousSet) bool
	NameOf(id api.NodeID) string
	Node(id api.NodeID) *world.Node
	SharedWith(j *record.Job, k record.SlotKey) (all []world.SharedSet)
}

// Anonymous returns the AnonymousRules for the cluster that w shows.
func Anonymous(w *world.World) AnonymousRules {
	return AnonymousRules{facts: w, index: w.Index, engine: w.Engine, nodes: w.Nodes}
}

// Following returns the anonymous volumes of slot k of j if the task must not start anywhere without them, and else nil.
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

// WhyStay returns why the anonymous volumes in set cannot follow their task to another node, or nil.
func (r AnonymousRules) WhyStay(set *record.AnonymousSet) *reason.Reason {
	if set.GivenUp {
		return reason.FromText(set.Error)
	}
	if r.facts.IsDrainOver(r.facts.Node(set.Node)) {
		return reason.New(reason.AnonymousForced)
	}
	return r.WhyNoMoves()
}

// WhyNoMoves names a live node that runs an earlier release, or returns nil. Such a node would auction or accept a task without
// regard to where its anonymous volumes were sent.
func (r AnonymousRules) WhyNoMoves() *reason.Reason {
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

// MustLeave reports whether the next attempt at slot k of j cannot be on the node that has set, its anonymous volumes. To is the node on
// which it has to be, or "" if an auction chooses.
func (r AnonymousRules) MustLeave(j *record.Job, k record.SlotKey, set *record.AnonymousSet) (to api.NodeID, must bool) {
	if h := r.facts.Holders(j, k); h != nil {
		if slices.Contains(h.Nodes, set.Node) || !r.facts.AnyUp(h) {
			return "", false // they move with the other data, if at all
		}
		return r.facts.EligibleHolders(h)[0], true
	}
	return "", r.facts.IsUnwelcome(j, k, r.facts.Node(set.Node))
}

// AwaitsMove reports whether slot k of j must not be auctioned until its anonymous volumes have migrated.
func (r AnonymousRules) AwaitsMove(j *record.Job, k record.SlotKey) bool {
	set := r.Following(j, k)
	if set == nil {
		return false
	}
	_, must := r.MustLeave(j, k, set)
	return must
}

// ToSend lists the slots whose anonymous volumes n has to send before it is empty. It leaves out a task that does not run if the
// migration keeps failing: a node is not kept for that.
func (r AnonymousRules) ToSend(n *world.Node) []record.SlotKey {
	return slices.DeleteFunc(r.SlotsOn(n.ID), func(k record.SlotKey) bool {
		j := r.index.Jobs[k.Job].ForSlot(k.Slot)
		set := r.Following(j, k)
		return set == nil || set.Error != "" && !r.facts.IsToRun(j, k)
	})
}

// SlotWith returns the slot that has the anonymous volume of that name on an engine, and that volume. Ok is false if no job
// has it.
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

// SlotsOn lists the slots whose anonymous volumes are on that node, sorted. It leaves out those beyond their job's number of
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

// Mounts returns the anonymous volumes that a new container of slot k of j mounts on this node: those of the job, and those that
// it shares with other tasks. The driver adds the VOLUME paths of the image.
func (r AnonymousRules) Mounts(j *record.Job, k record.SlotKey) (mounts []runtime.AnonymousMount) {
	inherited := r.InheritedVolumes(&j.Spec, k)
	for _, v := range j.Spec.AnonymousVolumes() {
		mount := runtime.AnonymousMount{Path: v.Target, Volume: inherited[v.Target], ReadOnly: v.ReadOnly}

		switch {
		case j.Spec.Labels[api.LabelLike] != "":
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

// InheritedVolumes returns, by path, the names of the volumes on this node's engine that a new container of spec at slot k goes on with.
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

// MountsByName returns the mounts of spec without the anonymous volumes for which mounts has another volume than the job names.
func MountsByName(spec *api.Job, mounts []runtime.AnonymousMount) []api.Volume {
	return slices.DeleteFunc(slices.Clone(spec.Volumes), func(v api.Volume) bool {
		return slices.ContainsFunc(mounts, func(m runtime.AnonymousMount) bool { return m.Path == v.Target && m.Volume != v.Source })
	})
}
