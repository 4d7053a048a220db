package volumes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A job can want copies of its named volumes on other nodes. The home of the volumes, which is the node whose engine has
// those that tasks use, sees to that for a whole load at once: it chooses the nodes, brings their copies up to date again and
// again, and replaces those of nodes that stay away. The table says which engines have copies. How old they are, they know
// themselves.

const (
	copiesPause = 5 * time.Second  // between two looks at which copies are wanted
	copyAway    = 10 * time.Minute // a node that is away for longer has its copy replaced, and is given none
	refusedFor  = 2 * time.Minute  // a node that has refused a copy is not asked again
	firstPause  = 10 * time.Second // between two looks at a copy that is not whole yet
	copyLate    = time.Minute      // a copy may miss a turn, and that much more, before users are told
)

// wish is what the jobs of a load want of its copies.
type wish struct {
	count        int
	every, pause time.Duration
}

// upkeep is what a home remembers of the copies of a load.
type upkeep struct {
	record.VolumeGroup
	wish
	flow    *flow.Flow // nil while none is under way
	stopped bool       // the flow was called off
	began   time.Time
	due     time.Time

	// These are by engine.

	shows  map[string]time.Time // the moment that its copy shows
	faults map[string]string    // why that is no later one
	not    map[string]time.Time // it cannot have a copy, and is not asked again until then
	newer  map[string]bool      // its copy has data that this node never sent
}

// wishOf returns what the jobs of a load want of its copies.
func (m *Manager) wishOf(l record.VolumeGroup) (all wish) {
	for _, k := range l.Slots {
		spec := m.index.Jobs[k.Job].Spec
		if spec.Copies == 0 {
			continue
		}
		every, pause := time.Duration(spec.CopyEvery), time.Duration(spec.MaxPause)
		if all.count == 0 {
			all.every, all.pause = every, pause
		}
		all = wish{max(all.count, spec.Copies), min(all.every, every), min(all.pause, pause)}
	}
	return all
}

// lookAfterCopies says what this node has to do about copies, now and then.
func (m *Manager) lookAfterCopies(w *world.World) []action.Action {
	if m.engine == "" || w.Now.Before(m.copiesAt) {
		return nil
	}
	m.copiesAt = w.Now.Add(copiesPause)
	return slices.Concat(m.keepCopies(w), m.dateCopies(w))
}

// keepCopies lists the loads of this node whose copies are due, or are not as many as wanted.
func (m *Manager) keepCopies(w *world.World) (out []action.Action) {
	kept := map[string]bool{}
	for _, name := range m.index.Replicated() {
		used, slots := record.PrimaryOf(m.index.Volumes[name]), m.index.SlotsMounting(name)
		if kept[name] || used == nil || used.Unused || w.LacksPrimary(name) || !w.HasData(name) || used.Key.Engine != m.engine || w.NodeOfVolume(used) != m.self || len(slots) == 0 {
			continue // without a job, the copies stay as they are until somebody removes the volume
		}
		l := w.GroupOf(slots[0])
		for _, name := range l.Volumes {
			kept[name] = true
		}
		if !m.holds(w, l.Volumes) || len(m.copying(l.Volumes)) > 0 || slices.ContainsFunc(l.Volumes, func(name string) bool { return m.carrying[name] != nil }) {
			continue
		}
		t := m.upkeeps[l.Volumes[0]]
		if t == nil || !slices.Equal(t.Volumes, l.Volumes) {
			t = &upkeep{began: w.Now, shows: map[string]time.Time{}, faults: map[string]string{}, not: map[string]time.Time{}, newer: map[string]bool{}}
			m.upkeeps[l.Volumes[0]] = t
		}
		if next := m.wishOf(l); next != t.wish || !w.Now.Before(t.due) {
			t.VolumeGroup, t.wish = l, next
			out = append(out, action.Replicate{VolumeGroup: l})
		}
	}
	maps.DeleteFunc(m.upkeeps, func(name string, t *upkeep) bool { return !kept[name] && t.flow == nil })
	return out
}

// copying lists the loads with one of the volumes whose copies are being worked on.
func (m *Manager) copying(volumes []string) (out []*upkeep) {
	for _, t := range m.upkeeps {
		if t.flow != nil && slices.ContainsFunc(volumes, func(name string) bool { return slices.Contains(t.Volumes, name) }) {
			out = append(out, t)
		}
	}
	return out
}

// stopCopying ends the work on copies of the volumes soon, and reports whether it has ended.
func (m *Manager) stopCopying(volumes []string) bool {
	all := m.copying(volumes)
	for _, t := range all {
		t.stopped = true
		t.flow.Cancel()
	}
	return len(all) == 0
}

// copyEngines lists the engines with copies of a load: first those whose nodes could run its tasks, and of these first those
// with the newest copies and the longest history. Usable is how many could.
func (m *Manager) copyEngines(w *world.World, t *upkeep) (engines []string, usable int) {
	for _, name := range t.Volumes {
		for _, v := range m.index.Volumes[name] {
			if v.Replica && !slices.Contains(engines, v.Key.Engine) {
				engines = append(engines, v.Key.Engine)
			}
		}
	}
	can := map[string]bool{}
	for _, engine := range engines {
		if n := w.NodeOfEngine(engine); n != nil && m.canHaveCopy(w, t.VolumeGroup, n) {
			can[engine] = true
		}
	}
	slices.SortFunc(engines, func(a, b string) int {
		if can[a] != can[b] {
			return map[bool]int{true: -1, false: 1}[can[a]]
		}
		return cmp.Or(t.shows[b].Compare(t.shows[a]), cmp.Compare(m.index.CreatedAt(t.Volumes[0], a), m.index.CreatedAt(t.Volumes[0], b)), strings.Compare(a, b))
	})
	return engines, len(can)
}

// AcceptsReplica reports whether this node is to have a copy of a volume that another one sends, and what its engine should note with
// a volume that it makes for that. Otherwise a message that comes late could make a removed copy again, or an earlier home could
// replace newer data.
func (m *Manager) AcceptsReplica(volume string, from api.NodeID, now time.Time) (life int64, ok bool) {
	own, used := m.index.Volume(record.VolumeKey{Name: volume, Engine: m.engine}), record.PrimaryOf(m.index.Volumes[volume])
	if m.bug.AcceptsAnyReplica() {
		return 1, true
	}
	if used == nil || !m.index.HasReplica(volume, m.engine) || m.host.World(now).Node(from).Engine() != used.Key.Engine {
		return 0, false
	}
	return own.Incarnation, true
}

// OwnRecord returns what the table says of a volume on the engine of this node, or nil. It must not be changed.
func (m *Manager) OwnRecord(volume string) *record.Volume {
	return m.index.Volume(record.VolumeKey{Name: volume, Engine: m.engine})
}

// Tenure names the decision by which the home of a volume became that. It is another one after each move and failover.
func (m *Manager) Tenure(volume string) string {
	used := record.PrimaryOf(m.index.Volumes[volume])
	if used == nil {
		return ""
	}
	return fmt.Sprintf("%s/%d/%d", used.Key.Engine, used.Stamp.Major, used.Priority)
}

// canHaveCopy reports whether a node could run the tasks of a load if its home were lost, and is not away for long.
func (m *Manager) canHaveCopy(w *world.World, l record.VolumeGroup, n *world.Node) bool {
	if n.Left || !n.Member || n.State == world.StateLeaving || !n.Up() && w.Now.Sub(n.AbsentSince) >= copyAway {
		return false
	}
	return !slices.ContainsFunc(l.Slots, func(k record.SlotKey) bool {
		j := m.index.Jobs[k.Job]
		return !slices.Contains(n.Drivers, j.Spec.Driver) && n.Up() || w.Misfit(j, n) != nil
	})
}

// copyOn returns the record by which an engine has a copy of a volume, and whether it has to be written.
func (m *Manager) copyOn(name string, on *world.Node, now time.Time) (v *record.Volume, news bool) {
	key := record.VolumeKey{Name: name, Engine: on.Engine()}
	old := m.index.Volume(key)
	if old != nil && !old.Removed && old.Replica {
		return old, false
	}
	life := m.index.NextIncarnation(key, now)
	next := record.Volume{Node: on.ID, NodeName: on.Name, Driver: "local", Incarnation: life, Key: key, Stamp: m.writer.First(uint64(life))}
	if old != nil && !old.Removed { // its tasks have left that
		next = *old
		next.Stamp = m.writer.Next(old.Stamp)
	}
	if used := record.PrimaryOf(m.index.Volumes[name]); used != nil {
		next.Options = used.Options
	}
	next.Replica, next.Unused, next.MayBeEmpty, next.Priority, next.AwaitsDemotion, next.Quorum = true, true, false, record.GivenUp, false, nil
	return &next, true
}

// refusedCopy returns the record by which an engine that has refused a first copy has none. It keeps what tasks have left there.
func (m *Manager) refusedCopy(v *record.Volume) *record.Volume {
	if v.LeftAt.IsZero() {
		return m.writer.Withdraw(v)
	}
	next := *v
	next.Replica, next.Unused, next.Stamp = false, false, m.writer.Next(v.Stamp)
	return &next
}

// whyUncopied says what is wrong with the copies of a load, or nil.
func (m *Manager) whyUncopied(w *world.World, t *upkeep, lacks *reason.Reason) *reason.Reason {
	engines, usable := m.copyEngines(w, t)
	if newer := m.newerCopies(t.VolumeGroup, w.Now); len(newer) > 0 {
		return whyBehind(w, m.index.LeadingSlot(t.VolumeGroup), newer[0])
	}
	if usable < t.count && lacks != nil {
		return reason.New(reason.FewReplicas, usable, t.count, lacks)
	}
	late := w.Now.Add(-2*t.every - copyLate)
	for _, engine := range engines[:min(len(engines), t.count)] {
		n, at := w.NodeOfEngine(engine), t.shows[engine]
		if n == nil || at.After(late) || t.began.After(late) {
			continue
		}
		why := cmp.Or(t.faults[engine], "it has not answered")
		if !n.Up() {
			why = reason.New(reason.ReplicaNodeAway, n.AbsentSince.UTC().Format(time.RFC3339)).String()
		}
		if at.IsZero() {
			return reason.New(reason.NoReplicaYet, w.NameOf(n.ID), why)
		}
		return reason.New(reason.StaleReplica, w.NameOf(n.ID), at.UTC().Format(time.RFC3339), why)
	}
	if mounts := mountsOf(w, t.VolumeGroup); len(mounts) > 0 {
		return reason.New(reason.MountsNotReplicated, mounts)
	}
	return nil
}
