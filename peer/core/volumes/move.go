package volumes

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// When a user moves a task without its data, the data stays on the old node and becomes old data. A task must not start on it by
// accident, so a node that has only old data refuses the task unless the user chose that node.

// maxLeft is how many nodes with old data a slot's pin remembers.
const maxLeft = 16

// Move returns the records that tie slot k to the node to, or free it for any node if to is the zero Node. It moves no bytes: the task
// starts with what the named node has, or else without data. It returns no records if nothing changes.
func (m *Manager) Move(k record.SlotKey, to api.Node, now time.Time) ([]gossip.Record, error) {
	return m.MoveToReplica(k, to, Promoted{}, now)
}

// Promoted describes the replicas that a node has turned into plain volumes for a user's move.
type Promoted struct {
	SnapshotTimes map[string]time.Time // by volume: the snapshot time of its data
	Then          api.NodeID           // the node to which the volumes then migrate, or ""

	// Group says that the node has all volumes of the slot's group, as after they were copied by hand, so that all its tasks move.
	Group bool

	// Keep has the volumes whose records stay as they are, since they migrate or are on the node already.
	Keep []string

	// Present lists the primaries that the node is known to have. They are not marked as possibly empty, so they are still copied.
	Present []string

	// Written, unless it is nil, gets the priority that MoveToReplica gives each new primary. A caller that repeats the write passes
	// the same map, so that this does not count as a second move, which would let the task start with an empty volume.
	Written map[string]int
}

// MoveToReplica is [Manager.Move] to a node that has promoted its replicas of the slot's volumes. Only the volumes in promoted are
// recorded as having the data of a replica.
func (m *Manager) MoveToReplica(k record.SlotKey, to api.Node, promoted Promoted, now time.Time) ([]gossip.Record, error) {
	w, j := m.host.World(now), m.index.Jobs[k.Job]
	if w.AwaitsDisk(k, to.ID) {
		return m.moveHere(k, w.Slots(k), to, now)
	}

	h, old := w.BoundNodes(j, k), policy.Recovery(w).OldDataOf(j, k)
	if refused := notMovable(w, j, k); refused != nil && len(old) == 0 {
		return nil, refused
	}

	abandonsLiveData := to.ID == "" && h != nil && (w.AnyUp(h) || hasLiveData(w, j, k))
	switch {
	case j.Lifecycle().Global:
		return nil, api.Errorf(api.NotMovable, "cannot move tasks of global job %s: each node runs its own task", k.Job).
			WithHint(reason.TryConstraint, k.Job)
	case h == nil && len(old) == 0:
		return nil, api.Errorf(api.NotMovable, "%s has no data that ties it to a node", k).
			WithHint(reason.TryCordon)
	case abandonsLiveData && !h.Fenced && policy.Moves(w).WhyNotMigratable(j, k) == nil:
		return nil, api.Errorf(api.NotMovable, "%s, and is up: specify a target node for %s", h.Why, k).
			WithHint(reason.TryMoveWithData, k)
	case abandonsLiveData:
		return nil, api.Errorf(api.NotMovable, "%s, and is up: to start %s without the data, specify a target node", h.Why, k).
			WithHint(reason.TryCopyData, k)
	case to.ID == "":
		if o, hint := policy.Recovery(w).LiveOldData(j, k, old); hint != nil {
			return nil, api.Errorf(api.NotMovable, "%s", o).WithHint("%s", hint)
		}
	}

	out, err := m.moveVolumes(w, j, k, to, promoted, now)
	if next := m.movedPin(w, j, k, to); next != nil && err == nil {
		var r gossip.Record
		r, err = next.Record(now)
		out = append(out, r)
	}
	return out, err
}

// hasLiveData reports whether a node that is up has some of the data of slot k of j.
func hasLiveData(w *world.World, j *record.Job, k record.SlotKey) bool {
	up, _ := ByReach(w, k)
	pin := w.Pin(j, k)
	return pin != nil && w.Node(pin.Node).Up() ||
		slices.ContainsFunc(j.Spec.BindingVolumes(k.Slot), func(name string) bool { return slices.Contains(up, name) })
}

// movedPin returns the pin of slot k after a move to the node to, or nil if the pin does not change.
func (m *Manager) movedPin(w *world.World, j *record.Job, k record.SlotKey, to api.Node) *record.Pin {
	old := w.Pins(k.Pin())
	switch {
	case old == nil || old.Node == to.ID:
		return nil
	case old.Node == "" && len(j.Spec.Data()) == 0: // already given up, and there are no directories to pin
		return nil
	case old.Node != "" && cmp.Or(w.FencingPin(j, k), w.Pin(j, k)) == nil: // the pin no longer binds the slot
		return nil
	}

	next := &record.Pin{
		Node: to.ID, NodeName: to.Name, Left: record.WithoutNode(old.Left, to.ID), Key: old.Key, Stamp: m.writer.First(old.Stamp.Major + 1),
	}
	if to.ID != "" {
		next.Sources = j.Spec.Data()
	}
	if old.Awaited() && len(next.Sources) == 0 { // until its first start, only this ties the task to the node that the user has named
		next.Anonymous, next.Unused = old.Anonymous, true
	}

	paths := slices.DeleteFunc(slices.Clone(old.Sources), func(source string) bool { return !record.IsPath(source) })
	if old.Node != "" && !old.Unused && len(paths) > 0 {
		next.Left = append(next.Left, record.LeftData{Node: old.Node, Sources: paths, Until: w.Now.UTC()})
	}
	next.Left = next.Left[max(0, len(next.Left)-maxLeft):]
	return next
}

// moveVolumes returns the records that make the node to the primary of the volumes of slot k. If to is the zero Node, the volumes are
// given up on all nodes.
func (m *Manager) moveVolumes(
	w *world.World, j *record.Job, k record.SlotKey, to api.Node, promoted Promoted, now time.Time,
) ([]gossip.Record, error) {
	var next []*record.Volume
	names := Without(j.Spec.BindingVolumes(k.Slot), promoted.Keep)
	engine := w.Node(to.ID).Engine()
	if g := w.GroupOf(k); len(promoted.SnapshotTimes) > 0 || promoted.Group { // replicas are of one snapshot, so the whole group moves
		names = append(names, Without(slices.Concat(g.Volumes, g.Unmade), slices.Concat(names, promoted.Keep))...)
	} else if err := wouldSplit(w, k, g, names, to); err != nil {
		return nil, err
	}

	for _, name := range names {
		primary := w.PrimaryFor(j, k, name)
		records := w.Volumes(name)
		if primary == nil && !slices.ContainsFunc(records, (*record.Volume).IsGivenUp) {
			continue
		}
		if to.ID != "" && w.Node(to.ID).Engine() == "" {
			return nil, api.Errorf(api.NotMovable, "node %s has no container engine to store volume %s", to.Name, name)
		}

		priority, isRetry := promoted.Written[name]
		alreadyMoved := isRetry && primary != nil && primary.Key.Engine == engine && primary.Priority >= priority
		if alreadyMoved {
			continue
		}

		if snapshotTime, ok := promoted.SnapshotTimes[name]; ok && m.index.HasReplica(name, engine) {
			next = append(next, m.movedToReplica(w, primary, m.index.Volume(record.VolumeKey{Name: name, Engine: engine}), to,
				snapshotTime, promoted.Then)...)
		} else {
			next = append(next, m.movedVolume(w, name, primary, to, notMigrated)...)
		}

		if to.ID != "" {
			promoted.noteChosen(next[len(next)-1])
		}
	}
	return record.EncodeVolumes(next, now)
}

// noteChosen applies Present and Written to the record of a new primary.
func (p Promoted) noteChosen(v *record.Volume) {
	if slices.Contains(p.Present, v.Key.Name) {
		v.MarkPresent()
	}
	if p.Written != nil {
		p.Written[v.Key.Name] = v.Priority
	}
}

// wouldSplit returns an error if moving the named volumes of slot k would leave a writer behind: another task of the group that shares
// one of them, and that is tied to its current node by another volume.
func wouldSplit(w *world.World, k record.SlotKey, g record.VolumeGroup, names []string, to api.Node) error {
	if to.ID == "" {
		return nil
	}

	engine := w.Node(to.ID).Engine()
	for _, other := range g.Slots {
		a, j := w.Slots(other), w.Index.Jobs[other.Job]
		if other == k || j == nil || a == nil || a.State.Final() {
			continue
		}
		if n := w.Node(a.Owner()); !n.Up() || n.Engine() == engine {
			continue
		}

		own := j.Spec.BindingVolumes(other.Slot)
		shared := slices.IndexFunc(own, func(name string) bool { return slices.Contains(names, name) })
		stays := slices.IndexFunc(own, func(name string) bool {
			return !slices.Contains(names, name) && w.PrimaryOf(name) != nil && w.PrimaryOf(name).Key.Engine != engine
		})
		if shared >= 0 && stays >= 0 {
			return api.Errorf(api.NotMovable, "%s would keep writing to volume %s on %s, because it also uses volume %s there",
				other, own[shared], w.NameOf(a.Owner()), own[stays]).WithHint(reason.TryMoveTogether, k, to.Name, other.Job)
		}
	}
	return nil
}

// notMigrated stands in for the incarnation of a new primary that has not got the old primary's data.
const notMigrated = -1

// movedVolume returns the records that make the target node the primary of a volume. The new primary's record comes last. If the target
// is the zero Node, the volume is given up on all nodes.
//
// Primary is the current primary, or nil. Made is the volume's incarnation on the target, or notMigrated.
func (m *Manager) movedVolume(w *world.World, name string, primary *record.Volume, to api.Node, made int64) (next []*record.Volume) {
	key := record.VolumeKey{Name: name, Engine: w.Node(to.ID).Engine()}
	records := w.Volumes(name)
	for _, v := range records {
		left := *v
		// The Quorum stays, for an old primary that gets this record first.
		left.Stamp = m.writer.Next(v.Stamp)
		left.MigrateTo = ""
		left.MigrationError = ""
		left.AcceptDamaged = false
		left.Failover = nil

		if v == primary {
			left.Leave(w.Now.UTC())
		}
		if to.ID == "" {
			left.GiveUp()
		}
		if v.Awaited() {
			left = *m.writer.Deleted(v)
		}

		if v.Key != key && (v == primary || !v.Shared && left.Priority != v.Priority) {
			next = append(next, &left)
		}
	}
	if to.ID == "" {
		return next
	}

	chosen := m.primaryRecord(key, to, max(0, records[0].Priority)+1, w.Now)
	if made != notMigrated {
		chosen.Incarnation = made
		chosen.MarkPresent()
		chosen.Driver = "local"
	}

	if primary != nil {
		chosen.Demand = primary.Demand
	}
	if made != notMigrated && primary != nil {
		chosen.Options = primary.Options
		chosen.Filling = primary.Filling
	}
	return append(next, chosen)
}

// movedUnmade returns the records that move the volumes in g.Unmade to the node to along with their group. These are assigned to a node,
// but have no data yet.
func (m *Manager) movedUnmade(w *world.World, g record.VolumeGroup, to api.Node) (next []*record.Volume) {
	for _, name := range g.Unmade {
		if primary := w.PrimaryOf(name); primary != nil {
			next = append(next, m.movedVolume(w, name, primary, to, notMigrated)...)
		}
	}
	return next
}

// movedToReplica returns the records that make the promoted replica own, on the node to, the primary of its volume, and mark the old
// primary for demotion. Primary is nil if the volume had none. Unless then is "", the volume migrates on to that node.
func (m *Manager) movedToReplica(
	w *world.World, primary, own *record.Volume, to api.Node, snapshotTime time.Time, then api.NodeID,
) []*record.Volume {
	next := m.movedVolume(w, own.Key.Name, primary, to, own.Incarnation)
	chosen := next[len(next)-1]
	chosen.MigrateTo = then
	if primary == nil || primary.Awaited() {
		return next
	}

	last := w.Node(w.NodesWith(primary)[0])
	chosen.Failover = &record.Failover{
		Engine: primary.Key.Engine, Node: last.ID, SnapshotTime: snapshotTime, Seen: last.AbsentSince, At: w.Now.UTC(),
	}

	for _, v := range next {
		if v.Key == primary.Key {
			v.BeginDemotion(time.Time{})
		}
		if m.bug != planted.YieldsToOldPrimary { // which may be cut off, and still write both records
			v.Stamp = record.Overruling(v.Stamp)
		}
	}
	return next
}

// primaryRecord returns the record that makes the volume on a node's engine the primary, with chosen as its priority. The engine may not
// have the volume: a task then starts with an empty one.
func (m *Manager) primaryRecord(key record.VolumeKey, on api.Node, chosen int, now time.Time) *record.Volume {
	next := record.Volume{
		Node: on.ID, NodeName: on.Name, Key: key,
		Stamp: m.writer.First(uint64(m.index.NextVolumeIncarnation(key, now))),
	}
	if old := m.index.Volume(key); old.Exists() {
		next = *old
		next.Stamp = m.writer.Next(old.Stamp)
	}

	next.Inherit(m.index.Volumes[key.Name])
	next.Promote(chosen)
	return &next
}

// moveHere returns the pin that lets slot k, whose attempt a waits for an unmounted disk, start on its node with whatever is there.
func (m *Manager) moveHere(k record.SlotKey, a *record.Assignment, to api.Node, now time.Time) ([]gossip.Record, error) {
	next := &record.Pin{Node: to.ID, NodeName: to.Name, Key: k.Pin()}
	if old := m.index.Pins[k.Pin()]; old != nil {
		*next = *old
	}
	next.Stamp = gossip.Stamp{Major: next.Stamp.Major + 1, Mid: record.PinMid(k, a.Epoch()), Minor: 1, Writer: string(m.writer)}
	r, err := next.Record(now)
	return []gossip.Record{r}, err
}

// notMovable returns the error for a user who moves a slot that has no data of its own, but has to run on the node of another task. For
// other slots it returns nil.
func notMovable(w *world.World, j *record.Job, k record.SlotKey) *api.Error {
	h := w.Holders(j, k)
	if h == nil || w.DataHolders(j, k) != nil {
		return nil
	}
	return api.Errorf(api.NotMovable, "%s must run on the same node as another task: %s", k, h.Why).
		WithHint("move the other task, and %s will follow", k)
}
