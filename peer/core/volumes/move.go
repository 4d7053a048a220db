package volumes

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// When a user moves a task with data, what it had stays on the old node. From then on that is an old copy. A
// task must not find it again by chance, so a node takes no task of which it has only an old copy, unless the
// user has named that node.

// maxLeft is how many nodes with older data of a slot are remembered.
const maxLeft = 16

// Move returns the records that move the data of a slot to the node `to`, or to any node if that is
// the zero Node. It moves no bytes: the task starts with what the named node has, or else without data. Move
// returns nothing if nothing changes.
func (m *Manager) Move(k record.SlotKey, to api.Node, now time.Time) ([]gossip.Record, error) {
	return m.MoveToReplica(k, to, Promoted{}, now)
}

// Promoted says which copies a node has made plain volumes.
type Promoted struct {
	SnapshotTimes map[string]time.Time // that they show, by volume
	Then          api.NodeID           // to which the volumes go on from there, or ""

	// Written is filled by MoveToReplica unless it is nil. A write is repeated if the new home has changed its record meanwhile. With the
	// same map, that does not count as a second move, which would be leave to start with an empty volume.
	Written map[string]int
}

// MoveToReplica is Move for a node that has put copies in the place of its volumes. Only those count as copies that were taken.
func (m *Manager) MoveToReplica(k record.SlotKey, to api.Node, taken Promoted, now time.Time) ([]gossip.Record, error) {
	w, j := m.host.World(now), m.index.Jobs[k.Job]
	if w.AwaitsDisk(k, to.ID) {
		return m.moveHere(k, w.Slots(k), to, now)
	}
	h, old := w.Bound(j, k), w.OldDataOf(j, k)
	if refused := notMovable(w, j, k); refused != nil && len(old) == 0 {
		return nil, refused
	}
	switch {
	case j.Lifecycle().Global:
		return nil, api.Errorf(api.NotMovable, "%s is a global job: each node has its own task, and none moves", k.Job).
			WithHint(reason.TryConstraint, k.Job)
	case h == nil && len(old) == 0:
		return nil, api.Errorf(api.NotMovable, "no node has data of %s that would keep it there", k).
			WithHint(reason.TryCordon)
	case to.ID == "" && h != nil && w.AnyUp(h):
		return nil, api.Errorf(api.NotMovable, "%s, and is up: to start %s without the data, name a node", h.Why, k).
			WithHint(reason.TryCopyData, k)
	case to.ID == "":
		if o, hint := w.LiveOldData(j, k, old); hint != nil {
			return nil, api.Errorf(api.NotMovable, "%s", o).WithHint("%s", hint)
		}
	}
	out, err := m.moveVolumes(w, j, k, to, taken, now)
	if next := m.movedHome(w, j, k, to); next != nil && err == nil {
		var r gossip.Record
		r, err = next.Record(now)
		out = append(out, r)
	}
	return out, err
}

// movedHome returns the home that a move gives to slot k, or nil if that stays as it is.
func (m *Manager) movedHome(w *world.World, j *record.Job, k record.SlotKey, to api.Node) *record.Pin {
	old := w.Pins(k.Pin())
	switch {
	case old == nil || old.Node == to.ID:
		return nil
	case old.Node == "" && len(j.Spec.Data()) == 0, old.Node != "" && cmp.Or(w.FencingPin(j, k), w.Pin(j, k)) == nil:
		return nil
	}
	next := &record.Pin{Node: to.ID, NodeName: to.Name, Left: record.WithoutNode(old.Left, to.ID), Key: old.Key, Stamp: m.writer.First(old.Stamp.Major + 1)}
	if to.ID != "" {
		next.Sources = j.Spec.Data()
	}
	paths := slices.DeleteFunc(slices.Clone(old.Sources), func(source string) bool { return !record.IsPath(source) })
	if old.Node != "" && !old.Unused && len(paths) > 0 {
		next.Left = append(next.Left, record.LeftData{Node: old.Node, Sources: paths, Until: w.Now.UTC()})
	}
	next.Left = next.Left[max(0, len(next.Left)-maxLeft):]
	return next
}

// moveVolumes returns the records by which slot k uses the volumes of the node `to` from now on. If
// that is the zero Node, it gives up all copies.
func (m *Manager) moveVolumes(w *world.World, j *record.Job, k record.SlotKey, to api.Node, taken Promoted, now time.Time) ([]gossip.Record, error) {
	var next []*record.Volume
	names, engine := j.Spec.BindingVolumes(k.Slot), w.Node(to.ID).Engine()
	if l := w.GroupOf(k); len(taken.SnapshotTimes) > 0 { // they show one moment
		names = slices.Concat(l.Volumes, l.Unmade)
	}
	for _, name := range names {
		used, copies := w.PrimaryFor(j, k, name), w.Volumes(name)
		if used == nil && !slices.ContainsFunc(copies, func(v *record.Volume) bool { return v.Priority == record.GivenUp }) {
			continue
		}
		if to.ID != "" && w.Node(to.ID).Engine() == "" {
			return nil, api.Errorf(api.NotMovable, "node %s has no container engine that could have volume %s", to.Name, name)
		}
		if chosen, again := taken.Written[name]; again && used != nil && used.Key.Engine == engine && used.Priority >= chosen {
			continue
		}
		if moment, ok := taken.SnapshotTimes[name]; ok && m.index.HasReplica(name, engine) {
			next = append(next, m.movedToCopy(w, used, m.index.Volume(record.VolumeKey{Name: name, Engine: engine}), to, moment, taken.Then)...)
		} else {
			next = append(next, m.movedVolume(w, name, used, to, notCarried)...)
		}
		if to.ID != "" && taken.Written != nil {
			taken.Written[name] = next[len(next)-1].Priority
		}
	}
	return record.EncodeVolumes(next, now)
}

// notCarried stands for the life of a volume whose data did not come from the node that had it.
const notCarried = -1

// movedVolume returns the copies of a volume that change when tasks leave the one that they used for that of the node
// `to`. If that is the zero Node, all are given up. Made is the life of the new copy, or notCarried.
func (m *Manager) movedVolume(w *world.World, name string, used *record.Volume, to api.Node, made int64) (next []*record.Volume) {
	key, copies := record.VolumeKey{Name: name, Engine: w.Node(to.ID).Engine()}, w.Volumes(name)
	for _, v := range copies {
		left := *v
		left.Stamp, left.MigrateTo, left.AcceptDamaged, left.Failover = m.writer.Next(v.Stamp), "", false, nil // its Guard stays, for an earlier home that gets this record first
		if v == used {
			left.LeftAt, left.SnapshotTime, left.Lost, left.Mounts, left.Demand = w.Now.UTC(), time.Time{}, false, nil, nil
		}
		if to.ID == "" {
			left.Priority = record.GivenUp
		}
		if v.Key != key && (v == used || !v.Shared && left.Priority != v.Priority) {
			next = append(next, &left)
		}
	}
	if to.ID == "" {
		return next
	}
	chosen := m.chosenCopy(key, to, max(0, copies[0].Priority)+1, w.Now)
	if made != notCarried {
		chosen.Incarnation, chosen.MayBeEmpty, chosen.Driver = made, false, "local"
	}
	if made != notCarried && used != nil {
		chosen.Options, chosen.Demand = used.Options, used.Demand
	}
	return append(next, chosen)
}

// movedUnmade returns the records by which those volumes of a load follow the others that a node was chosen for, and has not made.
func (m *Manager) movedUnmade(w *world.World, l record.VolumeGroup, to api.Node) (next []*record.Volume) {
	for _, name := range l.Unmade {
		if used := w.PrimaryOf(name); used != nil {
			next = append(next, m.movedVolume(w, name, used, to, notCarried)...)
		}
	}
	return next
}

// movedToCopy is movedVolume for a copy that its node has made a plain volume, with the data of that moment. Home is nil if the
// volume has none. Unless then is "", the volume goes on to that node.
func (m *Manager) movedToCopy(w *world.World, home, own *record.Volume, to api.Node, moment time.Time, then api.NodeID) []*record.Volume {
	next := m.movedVolume(w, own.Key.Name, home, to, own.Incarnation)
	chosen := next[len(next)-1]
	if chosen.MigrateTo = then; home == nil {
		return next
	}
	last := w.Node(w.NodesWith(home)[0])
	chosen.Failover = &record.Failover{Engine: home.Key.Engine, Node: last.ID, SnapshotTime: moment, Seen: last.AbsentSince, At: w.Now.UTC()}
	for _, v := range next {
		v.AwaitsDemotion = v.Key == home.Key
	}
	return next
}

// chosenCopy returns the record by which tasks use the volume of a node from now on. The engine may not have it.
func (m *Manager) chosenCopy(key record.VolumeKey, on api.Node, chosen int, now time.Time) *record.Volume {
	next := record.Volume{Node: on.ID, NodeName: on.Name, Project: m.index.ProjectOfVolume(key.Name), Key: key, Stamp: m.writer.First(uint64(m.index.NextIncarnation(key, now)))}
	if old := m.index.Volume(key); old != nil && !old.Removed {
		next = *old
		next.Stamp = m.writer.Next(old.Stamp)
	}
	next.SnapshotTime, next.Replica, next.MayBeEmpty, next.Shared, next.Unused, next.Priority, next.LeftAt, next.MigrateTo = time.Time{}, false, true, false, false, chosen, time.Time{}, ""
	next.Quorum, next.Failover, next.AwaitsDemotion, next.Damaged, next.Lost, next.Mounts, next.Demand, next.AcceptDamaged = nil, nil, false, false, false, nil, nil, false
	next.Diverged = false
	return &next
}

// moveHere returns the record by which a slot that waits for a disk starts on its node with what is there.
func (m *Manager) moveHere(k record.SlotKey, a *record.Assignment, to api.Node, now time.Time) ([]gossip.Record, error) {
	next := &record.Pin{Node: to.ID, NodeName: to.Name, Key: k.Pin()}
	if old := m.index.Pins[k.Pin()]; old != nil {
		*next = *old
	}
	next.Stamp = gossip.Stamp{Major: next.Stamp.Major + 1, Mid: record.PinMid(k, a.Epoch()), Minor: 1, Writer: string(m.writer)}
	r, err := next.Record(now)
	return []gossip.Record{r}, err
}
