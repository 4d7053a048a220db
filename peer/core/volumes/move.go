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

// maxOldDataNodes is how many nodes with old data a slot's pin remembers.
const maxOldDataNodes = 16

// Move returns the records that tie the slot to the target node, or that free it to run anywhere if the target is the zero Node. It
// transfers no data: the task starts with whatever its new node has. It returns no records if nothing changes.
func (m *Manager) Move(k record.SlotKey, target api.Node, now time.Time) ([]gossip.Record, error) {
	return m.MoveToReplica(k, target, Promoted{}, now)
}

// Promoted describes the copies that a node has turned into plain volumes for a user's move.
type Promoted struct {
	SnapshotTimes map[string]time.Time // by volume: the snapshot time of its data
	Then          api.NodeID           // the node to which the volumes then migrate, or ""

	// Group moves all tasks of the slot's group, because the node has all of the group's volumes, for example after a manual copy.
	Group bool

	// Keep has the volumes whose records stay as they are, since they migrate or are on the node already.
	Keep []string

	// Present lists the primaries that the node is known to have. They are not marked as possibly empty, so they are still copied.
	Present []string

	// Written, if not nil, receives the priority that MoveToReplica gives each new primary. A caller that retries passes the same map.
	// Otherwise the retry would count as a second move, which would let the task start with an empty volume.
	Written map[string]int
}

// MoveToReplica is like [Manager.Move], for a target that has promoted its copies of the slot's volumes. Only the promoted volumes are
// recorded as containing a copy's data.
func (m *Manager) MoveToReplica(k record.SlotKey, target api.Node, promoted Promoted, now time.Time) ([]gossip.Record, error) {
	w, j := m.host.World(now), m.index.Jobs[k.Job]
	if w.AwaitsDisk(k, target.ID) {
		return m.moveHere(k, w.Slots(k), target, now)
	}

	holders, old := w.BoundNodes(j, k), policy.Recovery(w).OldDataOf(j, k)
	if refused := notMovable(w, j, k); refused != nil && len(old) == 0 {
		return nil, refused
	}

	// Without a target, the move abandons the slot's data. Refuse that while a live node still has any of it.
	abandonsLiveData := target.ID == "" && holders != nil && (w.AnyUp(holders) || hasLiveData(w, j, k))
	switch {
	case j.Lifecycle().Global:
		return nil, api.Errorf(api.NotMovable, "cannot move tasks of global job %s: each node runs its own task", k.Job).
			WithHint(reason.TryConstraint, k.Job)
	case holders == nil && len(old) == 0:
		return nil, api.Errorf(api.NotMovable, "%s has no data that ties it to a node", k).
			WithHint(reason.TryCordon)
	case abandonsLiveData && !holders.Fenced && policy.Moves(w).WhyNotMigratable(j, k) == nil:
		return nil, api.Errorf(api.NotMovable, "%s, and is up: specify a target node for %s", holders.Why, k).
			WithHint(reason.TryMoveWithData, k)
	case abandonsLiveData:
		return nil, api.Errorf(api.NotMovable, "%s, and is up: to start %s without the data, specify a target node", holders.Why, k).
			WithHint(reason.TryCopyData, k)
	case target.ID == "":
		if o, hint := policy.Recovery(w).LiveOldData(j, k, old); hint != nil {
			return nil, api.Errorf(api.NotMovable, "%s", o).WithHint("%s", hint)
		}
	}

	out, err := m.moveVolumes(w, j, k, target, promoted, now)
	if next := m.movedPin(w, j, k, target); next != nil && err == nil {
		var r gossip.Record
		r, err = next.Record(now)
		out = append(out, r)
	}
	return out, err
}

// hasLiveData reports whether any of the slot's data is on a node that is up.
func hasLiveData(w *world.World, j *record.Job, k record.SlotKey) bool {
	up, _ := SplitByReachability(w, k)
	pin := w.Pin(j, k)
	return pin != nil && w.Node(pin.Node).Up() ||
		slices.ContainsFunc(j.Spec.BindingVolumes(k.Slot), func(name string) bool { return slices.Contains(up, name) })
}

// movedPin returns the slot's new pin, the record that ties it to its host directories, after a move to the target. It returns nil if the
// pin does not change.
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

	// After a cluster restore, only this pin ties the task to the chosen node until its first start.
	if old.Awaited() && len(next.Sources) == 0 {
		next.Anonymous, next.Unused = old.Anonymous, true
	}

	// Remember the directories left on the old node, so that no task starts on them by accident.
	paths := slices.DeleteFunc(slices.Clone(old.Sources), func(source string) bool { return !record.IsPath(source) })
	if old.Node != "" && !old.Unused && len(paths) > 0 {
		next.Left = append(next.Left, record.LeftData{Node: old.Node, Sources: paths, Until: w.Now.UTC()})
	}
	next.Left = next.Left[max(0, len(next.Left)-maxOldDataNodes):]
	return next
}

// moveVolumes returns the records that make the target the primary of the slot's volumes. If the target is the zero Node, the volumes are
// abandoned on all nodes.
func (m *Manager) moveVolumes(
	w *world.World, j *record.Job, k record.SlotKey, target api.Node, promoted Promoted, now time.Time,
) ([]gossip.Record, error) {
	var next []*record.Volume
	names := Without(j.Spec.BindingVolumes(k.Slot), promoted.Keep)
	engine := w.Node(target.ID).Engine()

	// A group's copies belong to one snapshot, so promoting them moves the whole group.
	if g := w.GroupOf(k); len(promoted.SnapshotTimes) > 0 || promoted.Group {
		names = append(names, Without(slices.Concat(g.Volumes, g.Unmade), slices.Concat(names, promoted.Keep))...)
	} else if err := wouldSplit(w, k, g, names, target); err != nil {
		return nil, err
	}

	for _, name := range names {
		primary := w.PrimaryFor(j, k, name)
		records := w.Volumes(name)
		if primary == nil && !slices.ContainsFunc(records, (*record.Volume).IsGivenUp) {
			continue // the volume is not tied to any node, and has no abandoned data
		}
		if target.ID != "" && w.Node(target.ID).Engine() == "" {
			return nil, api.Errorf(api.NotMovable, "node %s has no container engine to store volume %s", target.Name, name)
		}

		// A retry must not count as a second move, which would let the task start with an empty volume.
		priority, isRetry := promoted.Written[name]
		alreadyMoved := isRetry && primary != nil && primary.Key.Engine == engine && primary.Priority >= priority
		if alreadyMoved {
			continue
		}

		if snapshotTime, ok := promoted.SnapshotTimes[name]; ok && m.index.HasReplica(name, engine) {
			next = append(next, m.movedToReplica(w, primary, m.index.Volume(record.VolumeKey{Name: name, Engine: engine}), target,
				snapshotTime, promoted.Then)...)
		} else {
			next = append(next, m.movedVolume(w, name, primary, target, notMigrated)...)
		}

		if target.ID != "" {
			promoted.noteChosen(next[len(next)-1])
		}
	}
	return record.EncodeVolumes(next, now)
}

// noteChosen marks a new primary as existing if it is listed in Present, and saves its priority in Written.
func (p Promoted) noteChosen(v *record.Volume) {
	if slices.Contains(p.Present, v.Key.Name) {
		v.MarkPresent()
	}
	if p.Written != nil {
		p.Written[v.Key.Name] = v.Priority
	}
}

// wouldSplit returns an error if moving the slot's named volumes would leave a writer behind. That happens if another active task shares
// one of the volumes, but is tied to its current node by a volume that does not move.
func wouldSplit(w *world.World, k record.SlotKey, group record.VolumeGroup, names []string, target api.Node) error {
	if target.ID == "" {
		return nil
	}

	engine := w.Node(target.ID).Engine()
	for _, other := range group.Slots {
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
				other, own[shared], w.NameOf(a.Owner()), own[stays]).WithHint(reason.TryMoveTogether, k, target.Name, other.Job)
		}
	}
	return nil
}

// notMigrated is passed instead of an incarnation when the new primary has not received the old primary's data.
const notMigrated = -1

// movedVolume returns the records that make the target node the primary of a volume, with the new primary's record last. If the target is
// the zero Node, the volume is abandoned on all nodes.
//
// The current primary may be nil. The last argument is the volume's incarnation on the target, or notMigrated if no data was sent.
func (m *Manager) movedVolume(w *world.World, name string, primary *record.Volume, target api.Node, made int64) (next []*record.Volume) {
	key := record.VolumeKey{Name: name, Engine: w.Node(target.ID).Engine()}
	records := w.Volumes(name)
	for _, v := range records {
		updated := *v
		// Quorum is kept, in case the old primary receives this record before the new primary's.
		updated.Stamp = m.writer.Next(v.Stamp)
		updated.MigrateTo = ""
		updated.MigrationError = ""
		updated.AcceptDamaged = false
		updated.Failover = nil

		if v == primary {
			updated.Leave(w.Now.UTC())
		}
		if target.ID == "" {
			updated.GiveUp()
		}
		if v.Awaited() {
			updated = *m.writer.Deleted(v)
		}

		// Write only the old primary and the records that were just abandoned. The target's record is built below.
		if v.Key != key && (v == primary || !v.Shared && updated.Priority != v.Priority) {
			next = append(next, &updated)
		}
	}
	if target.ID == "" {
		return next
	}

	// The new primary needs a higher priority than all existing records, of which the first has the highest.
	newPrimary := m.primaryRecord(key, target, max(0, records[0].Priority)+1, w.Now)
	if made != notMigrated {
		newPrimary.Incarnation = made
		newPrimary.MarkPresent()
		newPrimary.Driver = "local"
	}

	if primary != nil {
		newPrimary.Demand = primary.Demand
	}
	if made != notMigrated && primary != nil {
		newPrimary.Options = primary.Options
		newPrimary.Filling = primary.Filling
	}
	return append(next, newPrimary)
}

// movedUnmade returns the records that reassign a group's Unmade volumes to the target. These volumes belong to a node, but have no data
// yet.
func (m *Manager) movedUnmade(w *world.World, group record.VolumeGroup, target api.Node) (next []*record.Volume) {
	for _, name := range group.Unmade {
		if primary := w.PrimaryOf(name); primary != nil {
			next = append(next, m.movedVolume(w, name, primary, target, notMigrated)...)
		}
	}
	return next
}

// movedToReplica returns the records that make a promoted copy on the target node the volume's primary, and that mark the old primary for
// demotion. The old primary may be nil. If nextTarget is set, the volume migrates to that node afterwards.
func (m *Manager) movedToReplica(
	w *world.World, primary, promoted *record.Volume, target api.Node, snapshotTime time.Time, nextTarget api.NodeID,
) []*record.Volume {
	next := m.movedVolume(w, promoted.Key.Name, primary, target, promoted.Incarnation)
	newPrimary := next[len(next)-1]
	newPrimary.MigrateTo = nextTarget
	if primary == nil || primary.Awaited() {
		return next
	}

	oldNode := w.Node(w.NodesWith(primary)[0])
	newPrimary.Failover = &record.Failover{
		Engine: primary.Key.Engine, Node: oldNode.ID, SnapshotTime: snapshotTime, Seen: oldNode.AbsentSince, At: w.Now.UTC(),
	}

	for _, v := range next {
		if v.Key == primary.Key {
			v.BeginDemotion(time.Time{})
		}

		// The old primary may be cut off and still writing both records, so these stamps must override its writes.
		if m.bug != planted.YieldsToOldPrimary { // only the simulator plants bugs
			v.Stamp = record.Overruling(v.Stamp)
		}
	}
	return next
}

// primaryRecord returns a record that makes the volume on the node's engine the primary, with the given priority. If the engine does not
// have the volume, tasks will start with an empty one.
func (m *Manager) primaryRecord(key record.VolumeKey, node api.Node, priority int, now time.Time) *record.Volume {
	next := record.Volume{
		Node: node.ID, NodeName: node.Name, Key: key,
		Stamp: m.writer.First(uint64(m.index.NextVolumeIncarnation(key, now))),
	}
	if old := m.index.Volume(key); old.Exists() {
		next = *old
		next.Stamp = m.writer.Next(old.Stamp)
	}

	next.Inherit(m.index.Volumes[key.Name])
	next.Promote(priority)
	return &next
}

// moveHere handles a move to the node on which the slot is already waiting for an unmounted disk. It returns a pin that lets the task start
// with whatever data is there.
func (m *Manager) moveHere(k record.SlotKey, a *record.Assignment, target api.Node, now time.Time) ([]gossip.Record, error) {
	next := &record.Pin{Node: target.ID, NodeName: target.Name, Key: k.Pin()}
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
