package volumes

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// When a task with named volumes has to leave its node, the node copies the volumes to another one while the task runs.
// Then it stops the task, copies the last difference, and records that the other node has the volumes. Until that record
// is written, this node has them, and starts the task again if anything goes wrong. So there is never a second writer, and
// no task finds a part of its data.
//
// What must not be torn apart moves together: see load. A user names the node with [record.Volume.MigrateTo]. For a node that
// drains or leaves, an auction that awards nothing finds one.

const (
	carryPause    = 5 * time.Second // after the first failure; it doubles with each further one
	carryPauseMax = time.Minute
)

// carriage is what a node remembers of a load that it is to carry. All volumes of the load share it.
type carriage struct {
	record.VolumeGroup
	to      api.NodeID
	flow    *flow.Flow // nil while none is under way
	alone   bool       // only this node is to decide about the volumes now, see Guard
	settled bool       // the tasks are being stopped, and it is too late to call it off
	tries   int        // that failed, one after the other
	retryAt time.Time
	not     map[api.NodeID]bool       // nodes with volumes of their own of these names
	guards  map[string]*record.Quorum // that the volumes had before this node alone decided, by name
}

// carry says which volumes of this node have to go elsewhere, and calls off what is not wanted any more.
func (m *Manager) carry(w *world.World) (out []action.Action) {
	wanted := map[string]bool{}
	for _, a := range m.toCarry(w) {
		if slices.ContainsFunc(a.Volumes, func(name string) bool { return wanted[name] }) {
			continue // another slot of the same load
		}
		for _, name := range a.Volumes {
			wanted[name] = true
		}
		t := m.carrying[a.Volumes[0]]
		if t == nil || !t.same(a) {
			if m.underWay(a.Volumes) {
				continue // until it has ended
			}
			t = &carriage{VolumeGroup: a.VolumeGroup, to: a.To, not: map[api.NodeID]bool{}, guards: map[string]*record.Quorum{}}
			for _, name := range a.Volumes {
				m.carrying[name] = t
			}
		}
		if t.flow == nil && !w.Now.Before(t.retryAt) && m.stopCopying(a.Volumes) {
			out = append(out, a)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.carrying)) {
		switch t := m.carrying[name]; {
		case wanted[name]:
		case t.flow == nil:
			m.noteCarry(t.VolumeGroup, "", "", w.Now)
			delete(m.carrying, name)
		case !t.settled:
			t.flow.Cancel()
		}
	}
	return out
}

func (t *carriage) same(a action.Migrate) bool {
	return t.to == a.To && slices.Equal(t.Slots, a.Slots) && slices.Equal(t.Volumes, a.Volumes)
}

// underWay reports whether one of the volumes is being carried. If so, it calls that off, unless it is too late.
func (m *Manager) underWay(volumes []string) (some bool) {
	for _, name := range volumes {
		if t := m.carrying[name]; t != nil && t.flow != nil {
			if some = true; !t.settled {
				t.flow.Cancel()
			}
		}
	}
	return some
}

// toCarry lists the loads that have to leave this node: first those that a user moves.
func (m *Manager) toCarry(w *world.World) (out []action.Migrate) {
	if m.engine == "" {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(m.index.Volumes)) {
		used := record.PrimaryOf(m.index.Volumes[name])
		if used == nil || used.MigrateTo == "" || used.Key.Engine != m.engine || w.NodeOfVolume(used) != m.self {
			continue
		}
		for _, k := range m.index.SlotsMounting(name) {
			if l := w.GroupOf(k); len(l.Volumes) > 0 {
				out = append(out, action.Migrate{VolumeGroup: l, To: used.MigrateTo})
				break
			}
		}
	}
	if !w.Node(m.self).Moving() || m.host.AbandonsTasks(w.Now) {
		return out
	}
	for _, k := range m.index.OwnSlots() {
		j, a := m.index.Jobs[k.Job], m.index.Slot(k)
		h := w.DataHolders(j, k)
		if h == nil || len(j.Spec.BindingVolumes(k.Slot)) == 0 || !slices.Contains(w.Candidates(h), m.self) || !w.Wants(j, k.Slot) || !a.State.Live() || w.WhyNotMigratable(j, k) != nil {
			continue
		}
		if l := w.GroupOf(k); len(l.Volumes) > 0 {
			out = append(out, action.Migrate{VolumeGroup: l, To: ""})
		}
	}
	return out
}

// Migration says that a user moves a slot to another node, and that its volumes can be copied there.
type Migration struct {
	From    api.NodeID // which has the volumes
	To      api.NodeID // "" if they were about to go elsewhere, and are to stay
	Volumes []string
	All     []string // these, and the volumes of other tasks that move with the slot
	Damaged bool     // see [record.Volume.AcceptDamaged]
}

// MigrationOf returns how the volumes of slot k can follow it to a node, or nil if a person has to see to the data.
func MigrationOf(w *world.World, k record.SlotKey, to api.NodeID) *Migration {
	j := w.Index.Jobs[k.Job]
	s := &Migration{To: to, All: w.GroupOf(k).Volumes}
	if j == nil || j.Incarnation() != k.Incarnation || !w.Node(to).CanMigrate() || w.WhyNotMigratable(j, k) != nil {
		return nil
	}
	if from := movesFrom(w, j, k); from != "" && w.Node(from).Engine() == w.Node(to).Engine() {
		s.To = ""
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		used := w.PrimaryOf(name)
		if used != nil && s.To == "" {
			s.Volumes = append(s.Volumes, name)
			continue
		}
		if used == nil || used.Unused && len(j.Spec.BindingVolumes(k.Slot)) == 1 || !w.HasData(name) {
			continue // it must not keep the data of the others from moving
		}
		if used.Key.Engine == w.Node(to).Engine() || s.From != "" && s.From != w.NodeOfVolume(used) {
			return nil
		}
		s.From, s.Volumes = w.NodeOfVolume(used), append(s.Volumes, name)
	}
	if s.To != "" && (s.From == "" || !w.Node(s.From).CanMigrate()) {
		return nil
	}
	return s
}

// Migrate returns the records by which a node copies volumes to another one, and the tasks follow.
func (m *Manager) Migrate(s *Migration, now time.Time) ([]gossip.Record, error) {
	var out []*record.Volume
	for _, name := range s.Volumes {
		used := record.PrimaryOf(m.index.Volumes[name])
		if used == nil {
			return nil, world.VolumeNotFound(name)
		}
		next := *used
		next.MigrateTo, next.AcceptDamaged, next.Stamp = s.To, s.Damaged, m.writer.Next(used.Stamp)
		out = append(out, &next)
	}
	return record.EncodeVolumes(out, now)
}

// movesFrom returns the node from which a user moves slot k of j with its volumes, or "".
func movesFrom(w *world.World, j *record.Job, k record.SlotKey) api.NodeID {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if used := w.PrimaryOf(name); used != nil && used.MigrateTo != "" {
			return w.NodeOfVolume(used)
		}
	}
	return ""
}

// takerLot returns the lot of an auction that awards nothing, and asks which node would take all slots of a load. Why says
// why there is none to ask.
func (m *Manager) takerLot(a action.Migrate, now time.Time) (lot bidding.Lot, why *reason.Reason) {
	j, slot := m.index.CombinedJob(a.Slots)
	lot, some := m.host.DryLot(j, slot, "to move it with its data", now, func(n *world.Node) bool {
		return (a.To == "" || a.To == n.ID) && n.CanMigrate() && n.Engine() != m.engine && !m.carrying[a.Volumes[0]].not[n.ID]
	})
	switch {
	case some:
		return lot, nil
	case a.To != "":
		return lot, reason.New(reason.TargetAway, m.host.World(now).NameOf(a.To))
	}
	return lot, reason.New(reason.NoTarget)
}
