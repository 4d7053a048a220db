package policy

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// MoveRules say which slots and named volumes leave a node together, and what keeps them there.
type MoveRules struct {
	facts           moveFacts
	index           *index.Index
	slotRecord      func(record.SlotKey) *record.Assignment
	anonymousRecord func(record.PinKey) *record.AnonymousSet
	bug             planted.Bug
}

// moveFacts is what [MoveRules] ask of a [world.World].
type moveFacts interface {
	EligibleHolders(h *world.Holders) []api.NodeID
	HasData(name string) bool
	IsActiveOn(k record.SlotKey, engine string) bool
	IsToRun(j *record.Job, k record.SlotKey) bool
	LacksPrimary(name string) bool
	NameOf(id api.NodeID) string
	Node(id api.NodeID) *world.Node
	NodesWith(v *record.Volume) (out []api.NodeID)
	Pin(j *record.Job, k record.SlotKey) *record.Pin
	PrimaryOf(name string) *record.Volume
	SharedWith(j *record.Job, k record.SlotKey) (all []world.SharedSet)
	SidecarSlots(j *record.Job, k record.SlotKey) iter.Seq2[*record.Job, record.SlotKey]
}

// Moves returns the MoveRules for the cluster that w shows.
func Moves(w *world.World) MoveRules {
	return MoveRules{facts: w, index: w.Index, slotRecord: w.Slots, anonymousRecord: w.Anonymous, bug: w.Bug}
}

// GroupAt returns what leaves a node together with the primary v: the slots that mount it or share a network with
// those, their volumes on the same engine, and so on. Volumes on other engines are sent by their own nodes.
func (r MoveRules) GroupAt(v *record.Volume) record.VolumeGroup {
	return r.GroupFrom(r.SlotsNeeding(v), v.Key.Engine)
}

// GroupFrom is [MoveRules.GroupAt] for slots that leave an engine. Slots that share anonymous volumes leave together too.
func (r MoveRules) GroupFrom(slots []record.SlotKey, engine string) record.VolumeGroup {
	g := record.VolumeGroup{Slots: slots}
	add := func(slots ...record.SlotKey) {
		for _, k := range slots {
			if !slices.Contains(g.Slots, k) {
				g.Slots = append(g.Slots, k)
			}
		}
	}

	names := map[string]bool{}
	for i := 0; i < len(g.Slots); i++ { // the list grows
		k := g.Slots[i]
		j := r.index.Jobs[k.Job]
		for _, name := range j.Spec.BindingVolumes(k.Slot) {
			if primary := r.facts.PrimaryOf(name); primary != nil && primary.Key.Engine == engine && !names[name] {
				names[name] = true
				add(r.SlotsNeeding(primary)...)
			}
		}
		if owner := r.index.Jobs[j.Spec.NetworkOf()]; owner != nil && !owner.Removed {
			add(owner.NetworkSlot(k.Slot))
		}
		for _, sidecar := range r.facts.SidecarSlots(j, k) {
			add(sidecar)
		}

		add(r.SharersOf(k)...)
		for _, shared := range r.facts.SharedWith(j, k) {
			if shared.Owner.Incarnation != 0 {
				add(shared.Owner)
			}
		}
	}

	slices.SortFunc(g.Slots, record.SlotKey.Compare)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		switch {
		case r.facts.LacksPrimary(name): // the engine has only old data
		case r.facts.HasData(name):
			g.Volumes = append(g.Volumes, name)
		default:
			g.Unmade = append(g.Unmade, name)
		}
	}
	return g
}

// SlotsNeeding lists the slots that the primary v binds, whether they run or not; a job that is scaled to zero counts
// with its first. Slots that cannot run, since their volumes lie apart, count only if there are no others.
func (r MoveRules) SlotsNeeding(v *record.Volume) []record.SlotKey {
	var able, apart []record.SlotKey
	for _, name := range r.index.JobsMounting(v.Key.Name) {
		j := r.index.Jobs[name]
		for i := range max(1, j.Spec.Replicas) {
			k := j.Slot(i)
			switch {
			case !slices.Contains(j.Spec.BindingVolumes(i), v.Key.Name):
			case r.index.IsSplit(k) && !r.facts.IsActiveOn(k, v.Key.Engine): // else an earlier version still writes to v
				apart = append(apart, k)
			default:
				able = append(able, k)
			}
		}
	}

	if len(able) == 0 {
		return apart
	}
	return able
}

// IsInOnlyRun reports whether slot k of j has a task that must not be stopped, since it runs at most once.
func (r MoveRules) IsInOnlyRun(j *record.Job, k record.SlotKey) bool {
	a := r.slotRecord(k)
	return j.Lifecycle().AtMostOnce && a != nil && !a.State.Final() && r.facts.Node(a.Owner()).Up()
}

// WhyNotSendable says why the node of the primary v cannot send it to another one, or returns nil.
func (r MoveRules) WhyNotSendable(v *record.Volume) *reason.Reason {
	mounts := []api.Volume{{Type: "volume", Source: v.Key.Name, Driver: v.Driver, Options: v.Options}}
	if v.Driver == "" && r.index != nil { // earlier releases do not record how they have made a volume
		for _, k := range r.SlotsNeeding(v) {
			mounts = append(mounts, r.index.Jobs[k.Job].Spec.NamedVolumes(k.Slot)...)
		}
	}
	if slices.ContainsFunc(mounts, func(m api.Volume) bool { return m.Source == v.Key.Name && !m.CanCopy() }) {
		return reason.New(reason.MigratesOnlyLocal)
	}

	if with := r.facts.NodesWith(v); !slices.ContainsFunc(with, func(id api.NodeID) bool { return r.facts.Node(id).CanMigrate() }) {
		return reason.New(reason.ReleaseCannotMigrate, r.facts.NameOf(with[0]))
	}
	return nil
}

// WhyNotMigratable says why not all data of slot k of j can migrate to another node, or returns nil if the table shows
// no obstacle.
func (r MoveRules) WhyNotMigratable(j *record.Job, k record.SlotKey) *reason.Reason {
	return r.whySlotStays(j, k, j.Spec.BindingVolumes(k.Slot), "")
}

// WhyGroupStays says why the group g cannot migrate to the node to, or to any node if that is "". It returns nil if
// the table shows no obstacle.
func (r MoveRules) WhyGroupStays(g record.VolumeGroup, to api.NodeID) *reason.Reason {
	for _, k := range g.Slots {
		if j := r.index.Jobs[k.Job]; j != nil {
			if why := r.whySlotStays(j, k, g.Volumes, to); why != nil {
				return reason.New(reason.MigratesWith, k, why)
			}
		}
	}
	return nil
}

// whySlotStays says why slot k of j cannot follow these volumes to the node to, which may be "", or returns nil.
func (r MoveRules) whySlotStays(j *record.Job, k record.SlotKey, volumes []string, to api.NodeID) *reason.Reason {
	if r.IsInOnlyRun(j, k) {
		return reason.New(reason.MigratesNoAtMostOnce)
	}

	// Directories are not sent, so the task would arrive without them.
	if pin := r.facts.Pin(j, k); pin != nil && pin.Node != to {
		return reason.New(reason.MigratesNoDirectories)
	}

	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := r.facts.PrimaryOf(name); primary != nil && slices.Contains(volumes, name) {
			if why := r.WhyNotSendable(primary); why != nil {
				return why
			}
		}
	}
	return nil
}

// MigratesTo returns the node to which a user has asked slot k of j to migrate with its volumes, or "".
func (r MoveRules) MigratesTo(j *record.Job, k record.SlotKey) api.NodeID {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := r.facts.PrimaryOf(name); primary != nil && primary.MigrateTo != "" {
			return primary.MigrateTo
		}
	}
	return ""
}

// A node is empty when no job needs a volume on it, whether that job runs or not.

// NeededOn returns the primaries that jobs would lack without the node id, sorted by name. They do not count if
// another node on the same engine takes their tasks.
func (r MoveRules) NeededOn(id api.NodeID) (out []*record.Volume) {
	if r.index == nil {
		return out
	}

	engine := r.facts.Node(id).Engine()
	counts := func(k record.SlotKey) bool {
		return r.bug != planted.ForgetsIdleVolumes || r.facts.IsActiveOn(k, engine)
	}

	for name := range r.index.Volumes {
		v := r.facts.PrimaryOf(name)
		if v == nil || v.Key.Engine != engine || r.facts.LacksPrimary(name) {
			continue
		}

		holders := r.facts.EligibleHolders(&world.Holders{Nodes: r.facts.NodesWith(v)})
		if slices.Contains(holders, id) && slices.ContainsFunc(r.SlotsNeeding(v), counts) {
			out = append(out, v)
		}
	}

	slices.SortFunc(out, func(a, b *record.Volume) int { return cmp.Compare(a.Key.Name, b.Key.Name) })
	return out
}

// SharersOf lists the slots that mount anonymous volumes of slot k, except those that have ended and will not run again.
func (r MoveRules) SharersOf(k record.SlotKey) (slots []record.SlotKey) {
	if r.anonymousRecord == nil || !r.anonymousRecord(k.Pin()).Exists() {
		return nil
	}

	for _, j := range r.index.Jobs {
		if j.Removed || !world.SharesAnonymous(&j.Spec) {
			continue
		}
		for i := range j.Spec.Replicas {
			slot := j.Slot(i)
			over := j.Lifecycle().AtMostOnce && !j.Lifecycle().Scheduled && !r.facts.IsToRun(j, slot)
			if !over && slices.ContainsFunc(r.facts.SharedWith(j, slot), func(s world.SharedSet) bool { return s.Owner == k }) {
				slots = append(slots, slot)
			}
		}
	}

	slices.SortFunc(slots, record.SlotKey.Compare)
	return slots
}
