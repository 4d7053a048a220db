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

// MoveRules decide which slots and named volumes leave a node together, and what keeps them there.
type MoveRules struct {
	facts           moveFacts
	index           *index.Index
	slotRecord      func(record.SlotKey) *record.Assignment
	anonymousRecord func(record.PinKey) *record.AnonymousSet
	bug             planted.Bug
}

// moveFacts is the part of [world.World] that [MoveRules] use.
type moveFacts interface {
	EligibleHolders(h *world.Holders) []api.NodeID
	HasData(name string) bool
	IsActiveOn(k record.SlotKey, engine string) bool
	IsRunningOrDue(j *record.Job, k record.SlotKey) bool
	LacksPrimary(name string) bool
	NameOf(id api.NodeID) string
	Node(id api.NodeID) *world.Node
	NodesWith(v *record.Volume) (out []api.NodeID)
	Pin(j *record.Job, k record.SlotKey) *record.Pin
	PrimaryOf(name string) *record.Volume
	SharedWith(j *record.Job, k record.SlotKey) (all []world.SharedSet)
	SidecarSlots(j *record.Job, k record.SlotKey) iter.Seq2[*record.Job, record.SlotKey]
}

// Moves returns the MoveRules for the given view of the cluster.
func Moves(w *world.World) MoveRules {
	return MoveRules{facts: w, index: w.Index, slotRecord: w.Slots, anonymousRecord: w.Anonymous, bug: w.Bug}
}

// GroupAt returns the slots and volumes that must migrate together with a primary volume. It follows shared volumes and shared networks
// transitively. Volumes on other engines are left out, because their own nodes send them.
func (r MoveRules) GroupAt(primary *record.Volume) record.VolumeGroup {
	return r.GroupFrom(r.SlotsNeeding(primary), primary.Key.Engine)
}

// GroupFrom returns the slots and volumes that must leave an engine together with the given slots. It transitively follows shared named
// volumes on that engine, shared networks, and shared anonymous volumes.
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
			if shared.Owner.Incarnation != 0 { // 0 means that the owning service does not exist yet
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

// SlotsNeeding lists the slots that depend on a primary volume, whether or not they are running. A job that is scaled to zero counts with
// slot 0. Slots that cannot run because their volumes are split across nodes are returned only if there are no others.
func (r MoveRules) SlotsNeeding(primary *record.Volume) []record.SlotKey {
	var runnable, split []record.SlotKey
	for _, name := range r.index.JobsMounting(primary.Key.Name) {
		j := r.index.Jobs[name]
		for i := range max(1, j.Spec.Replicas) {
			k := j.Slot(i)
			switch {
			case !slices.Contains(j.Spec.BindingVolumes(i), primary.Key.Name): // the slot does not depend on this volume
			// A split slot that is still active runs an earlier version of its job, which writes to the volume.
			case r.index.IsSplit(k) && !r.facts.IsActiveOn(k, primary.Key.Engine):
				split = append(split, k)
			default:
				runnable = append(runnable, k)
			}
		}
	}

	if len(runnable) == 0 {
		return split
	}
	return runnable
}

// IsRunningAtMostOnce reports whether the slot has an active task that runs at most once, and therefore must not be stopped.
func (r MoveRules) IsRunningAtMostOnce(j *record.Job, k record.SlotKey) bool {
	a := r.slotRecord(k)
	return j.Lifecycle().AtMostOnce && a != nil && !a.State.Final() && r.facts.Node(a.Owner()).Up()
}

// WhyNotSendable returns a reason if a primary volume cannot be sent to another node, because orch cannot read its files or its node cannot
// migrate volumes. Otherwise it returns nil.
func (r MoveRules) WhyNotSendable(v *record.Volume) *reason.Reason {
	mounts := []api.Volume{{Type: "volume", Source: v.Key.Name, Driver: v.Driver, Options: v.Options}}

	// Older versions of orch did not record a volume's driver and options, so check how jobs mount it.
	if v.Driver == "" && r.index != nil {
		for _, k := range r.SlotsNeeding(v) {
			mounts = append(mounts, r.index.Jobs[k.Job].Spec.NamedVolumes(k.Slot)...)
		}
	}
	if slices.ContainsFunc(mounts, func(m api.Volume) bool { return m.Source == v.Key.Name && !m.CanCopy() }) {
		return reason.New(reason.CannotMigrateCustomDriver)
	}

	if nodes := r.facts.NodesWith(v); !slices.ContainsFunc(nodes, func(id api.NodeID) bool { return r.facts.Node(id).CanMigrate() }) {
		return reason.New(reason.TooOldToMigrate, r.facts.NameOf(nodes[0]))
	}
	return nil
}

// WhyNotMigratable returns a reason if some of the slot's data cannot migrate to another node, or nil if the table shows no obstacle.
func (r MoveRules) WhyNotMigratable(j *record.Job, k record.SlotKey) *reason.Reason {
	return r.whySlotStays(j, k, j.Spec.BindingVolumes(k.Slot), "")
}

// WhyGroupStays returns a reason if the volume group cannot migrate to the target, or nil if the table shows no obstacle. An empty target
// means any node.
func (r MoveRules) WhyGroupStays(group record.VolumeGroup, target api.NodeID) *reason.Reason {
	for _, k := range group.Slots {
		if j := r.index.Jobs[k.Job]; j != nil {
			if why := r.whySlotStays(j, k, group.Volumes, target); why != nil {
				return reason.New(reason.MigratesWith, k, why)
			}
		}
	}
	return nil
}

// whySlotStays returns a reason if the slot cannot migrate to the target with the given volumes, or nil. An empty target means any node.
func (r MoveRules) whySlotStays(j *record.Job, k record.SlotKey, volumes []string, target api.NodeID) *reason.Reason {
	if r.IsRunningAtMostOnce(j, k) {
		return reason.New(reason.CannotMigrateAtMostOnce)
	}

	// Directories are not sent, so the task would arrive without them.
	if pin := r.facts.Pin(j, k); pin != nil && pin.Node != target {
		return reason.New(reason.CannotMigrateBindMounts)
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

// MigratesTo returns the target of a pending user request to move the slot with its volumes, or "".
func (r MoveRules) MigratesTo(j *record.Job, k record.SlotKey) api.NodeID {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := r.facts.PrimaryOf(name); primary != nil && primary.MigrateTo != "" {
			return primary.MigrateTo
		}
	}
	return ""
}

// A node is empty when no job needs a volume on it, whether that job runs or not.

// NeededOn returns the primary volumes that jobs would lose if the node were removed, sorted by name. A volume is left out if another node
// on the same engine takes over its tasks.
func (r MoveRules) NeededOn(id api.NodeID) (out []*record.Volume) {
	if r.index == nil {
		return out
	}

	engine := r.facts.Node(id).Engine()
	counts := func(k record.SlotKey) bool {
		return r.bug != planted.ForgetsIdleVolumes || r.facts.IsActiveOn(k, engine) // only the simulator plants bugs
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

// SharersOf lists the slots that mount the given slot's anonymous volumes. It omits tasks that have finished and will not run again.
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
			finished := j.Lifecycle().AtMostOnce && !j.Lifecycle().Scheduled && !r.facts.IsRunningOrDue(j, slot)
			if !finished && slices.ContainsFunc(r.facts.SharedWith(j, slot), func(s world.SharedSet) bool { return s.Owner == k }) {
				slots = append(slots, slot)
			}
		}
	}

	slices.SortFunc(slots, record.SlotKey.Compare)
	return slots
}
