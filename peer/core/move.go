package core

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// When a user moves a task with data, what it had stays on the old node. From then on that is an old copy. A
// task must not find it again by chance, so a node takes no task of which it has only an old copy, unless the
// user has named that node.

// maxLeft is how many nodes with older data of a slot are remembered.
const maxLeft = 16

// LeftData is data of a slot in directories of a node that its tasks have left.
type LeftData struct {
	Node    api.NodeID `json:"node"`
	Sources []string   `json:"sources"` // the paths
	Until   time.Time  `json:"until"`
}

// leftElsewhere returns a copy of all without those of one node.
func leftElsewhere(all []LeftData, node api.NodeID) []LeftData {
	return slices.DeleteFunc(slices.Clone(all), func(l LeftData) bool { return l.Node == node })
}

// oldCopy is data of a slot on one node that its tasks do not use any more.
type oldCopy struct {
	node   api.NodeID
	on     string // the name of the node
	volume string // its name; "" if the data is in directories
	paths  string // those directories
	until  time.Time
	shows  bool          // it is a copy that another node has kept up to date until then
	age    time.Duration // since then
}

// oldCopies lists the copies of the data of slot k that its tasks do not use, the newest first.
func (w *World) oldCopies(j *JobRecord, k SlotKey) (out []oldCopy) {
	if w.Homes == nil || w.Volumes == nil || j == nil || j.Lifecycle().Global {
		return nil
	}
	add := func(node api.NodeID, volume, paths string, until time.Time, shows bool) {
		out = append(out, oldCopy{node, w.NameOf(node), volume, paths, until, shows, w.Now.Sub(until)})
	}
	if h := w.Homes(k.Home()); h != nil {
		for _, l := range h.Left {
			paths := slices.DeleteFunc(j.Spec.Data(), func(path string) bool { return !slices.Contains(l.Sources, path) })
			if len(paths) > 0 {
				add(l.Node, "", strings.Join(paths, ", "), l.Until, false)
			}
		}
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		used := w.copyFor(j, k, name)
		for _, v := range w.Volumes(name) {
			if v == used || v.Shared || v.Unused && !v.Copy || v.Copy && v.Shows.IsZero() {
				continue
			}
			until := v.Until
			if v.Copy {
				until = v.Shows
			}
			if until.IsZero() { // the second release does not note that; then the tasks left when the other copy was made
				until = time.UnixMilli(int64(v.Stamp.Major))
				if used != nil && used.Stamp.Major > v.Stamp.Major {
					until = time.UnixMilli(int64(used.Stamp.Major))
				}
			}
			for _, id := range w.nodesWith(v) {
				add(id, name, "", until, v.Copy)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b oldCopy) int { return b.until.Compare(a.until) })
	return out
}

// onlyOldCopy returns the refusal of a slot of which this node has only an old copy, or nil.
func (w *World) onlyOldCopy(j *JobRecord, k SlotKey) *api.Refusal {
	old := w.oldCopies(j, k)
	i := slices.IndexFunc(old, func(o oldCopy) bool { return o.node == w.Self })
	if i < 0 {
		return nil
	}
	return &api.Refusal{Code: bidding.CodeDataElsewhere, Retry: bidding.RetryNever, Reason: reason.New(reason.OnlyOldData, old[i], k, old[i].on).String()}
}

// onlyOld returns the old copy of slot k that a live node has, and what a user can do about it, or nil.
func (w *World) onlyOld(j *JobRecord, k SlotKey, old []oldCopy) (o oldCopy, hint *reason.Reason) {
	i := slices.IndexFunc(old, func(o oldCopy) bool { return w.Node(o.node).Up() })
	if i < 0 {
		return o, nil
	}
	o = old[i]
	instead := reason.New(reason.DeletePaths, o.paths, o.on)
	if free := w.nodeWithout(j, k, old); free != "" {
		instead = reason.New(reason.StartsFree, k, w.NameOf(free))
	} else if o.volume != "" {
		instead = reason.New(reason.DeleteVolume, o.volume, o.on)
	}
	return o, reason.New(reason.StartsOld, k, o.on, instead)
}

// oldElsewhere says how a person starts slot k of j with the newest old copy that a live node other than its home has, or returns nil.
func (w *World) oldElsewhere(j *JobRecord, k SlotKey, home api.NodeID) *reason.Reason {
	for _, o := range w.oldCopies(j, k) {
		if o.node != home && w.Node(o.node).Up() {
			return reason.New(reason.OnlyOldData, o, k, o.on)
		}
	}
	return nil
}

// nodeWithout returns a node that could run slot k of j and has no copy of its data, or "". Of several it is the first by name.
func (w *World) nodeWithout(j *JobRecord, k SlotKey, old []oldCopy) (first api.NodeID) {
	copies := w.CopiesOf(k)
	for id, n := range w.Nodes {
		if n.Up() && !n.Moving() && !n.Cordoned() && slices.Contains(n.Drivers, j.Spec.Driver) && w.misfit(j, n) == nil &&
			!slices.ContainsFunc(old, func(o oldCopy) bool { return o.node == id }) && (copies == nil || !slices.Contains(copies.Nodes, id)) &&
			(first == "" || w.NameOf(id) < w.NameOf(first)) {
			first = id
		}
	}
	return first
}

// Move returns the records that move the data of a slot to the node `to`, or to any node if that is
// the zero Node. It moves no bytes: the task starts with what the named node has, or else without data. Move
// returns nothing if nothing changes.
func (m *Manager) Move(k SlotKey, to api.Node, now time.Time) ([]gossip.Record, error) {
	return m.MoveToCopy(k, to, Taken{}, now)
}

// Taken says which copies a node has made plain volumes.
type Taken struct {
	Moments map[string]time.Time // that they show, by volume
	Then    api.NodeID           // to which the volumes go on from there, or ""

	// Written is filled by MoveToCopy unless it is nil. A write is repeated if the new home has changed its record meanwhile. With the
	// same map, that does not count as a second move, which would be leave to start with an empty volume.
	Written map[string]int
}

// MoveToCopy is Move for a node that has put copies in the place of its volumes. Only those count as copies that were taken.
func (m *Manager) MoveToCopy(k SlotKey, to api.Node, taken Taken, now time.Time) ([]gossip.Record, error) {
	w, j := m.host.World(now), m.index.jobs[k.Job]
	if w.AwaitsDisk(k, to.ID) {
		return m.moveHere(k, w.Slots(k), to, now)
	}
	h, old := w.bound(j, k), w.oldCopies(j, k)
	if refused := w.notMovable(j, k); refused != nil && len(old) == 0 {
		return nil, refused
	}
	switch {
	case j.Lifecycle().Global:
		return nil, api.Errorf(api.NotMovable, "%s is a global job: each node has its own task, and none moves", k.Job).
			WithHint(reason.TryConstraint, k.Job)
	case h == nil && len(old) == 0:
		return nil, api.Errorf(api.NotMovable, "no node has data of %s that would keep it there", k).
			WithHint(reason.TryCordon)
	case to.ID == "" && h != nil && w.anyUp(h):
		return nil, api.Errorf(api.NotMovable, "%s, and is up: to start %s without the data, name a node", h.has, k).
			WithHint(reason.TryCopyData, k)
	case to.ID == "":
		if o, hint := w.onlyOld(j, k, old); hint != nil {
			return nil, api.Errorf(api.NotMovable, "%s", o).WithHint("%s", hint)
		}
	}
	out, err := m.moveVolumes(w, j, k, to, taken, now)
	if next := m.movedHome(w, j, k, to); next != nil && err == nil {
		var r gossip.Record
		r, err = next.record(now)
		out = append(out, r)
	}
	return out, err
}

// movedHome returns the home that a move gives to slot k, or nil if that stays as it is.
func (m *Manager) movedHome(w *World, j *JobRecord, k SlotKey, to api.Node) *Home {
	old := w.Homes(k.Home())
	switch {
	case old == nil || old.Node == to.ID:
		return nil
	case old.Node == "" && len(j.Spec.Data()) == 0, old.Node != "" && cmp.Or(w.fence(j, k), w.home(j, k)) == nil:
		return nil
	}
	next := &Home{Node: to.ID, Name: to.Name, Left: leftElsewhere(old.Left, to.ID), Key: old.Key, Stamp: m.writer.First(old.Stamp.Major + 1)}
	if to.ID != "" {
		next.Sources = j.Spec.Data()
	}
	paths := slices.DeleteFunc(slices.Clone(old.Sources), func(source string) bool { return !isPath(source) })
	if old.Node != "" && !old.Unused && len(paths) > 0 {
		next.Left = append(next.Left, LeftData{old.Node, paths, w.Now.UTC()})
	}
	next.Left = next.Left[max(0, len(next.Left)-maxLeft):]
	return next
}

// moveVolumes returns the records by which slot k uses the volumes of the node `to` from now on. If
// that is the zero Node, it gives up all copies.
func (m *Manager) moveVolumes(w *World, j *JobRecord, k SlotKey, to api.Node, taken Taken, now time.Time) ([]gossip.Record, error) {
	var next []*VolumeCopy
	names, engine := j.Spec.BindingVolumes(k.Slot), w.Node(to.ID).Engine()
	if l := w.loadOf(k); len(taken.Moments) > 0 { // they show one moment
		names = slices.Concat(l.Volumes, l.Unmade)
	}
	for _, name := range names {
		used, copies := w.copyFor(j, k, name), w.Volumes(name)
		if used == nil && !slices.ContainsFunc(copies, func(v *VolumeCopy) bool { return v.Chosen == givenUp }) {
			continue
		}
		if to.ID != "" && w.Node(to.ID).Engine() == "" {
			return nil, api.Errorf(api.NotMovable, "node %s has no container engine that could have volume %s", to.Name, name)
		}
		if chosen, again := taken.Written[name]; again && used != nil && used.Key.Engine == engine && used.Chosen >= chosen {
			continue
		}
		if moment, ok := taken.Moments[name]; ok && m.index.hasCopy(name, engine) {
			next = append(next, m.movedToCopy(w, used, m.index.volume(VolumeKey{name, engine}), to, moment, taken.Then)...)
		} else {
			next = append(next, m.movedVolume(w, name, used, to, notCarried)...)
		}
		if to.ID != "" && taken.Written != nil {
			taken.Written[name] = next[len(next)-1].Chosen
		}
	}
	return volumeRecords(next, now)
}

// notCarried stands for the life of a volume whose data did not come from the node that had it.
const notCarried = -1

// movedVolume returns the copies of a volume that change when tasks leave the one that they used for that of the node
// `to`. If that is the zero Node, all are given up. Made is the life of the new copy, or notCarried.
func (m *Manager) movedVolume(w *World, name string, used *VolumeCopy, to api.Node, made int64) (next []*VolumeCopy) {
	key, copies := VolumeKey{name, w.Node(to.ID).Engine()}, w.Volumes(name)
	for _, v := range copies {
		left := *v
		left.Stamp, left.To, left.ToDamaged, left.Came = m.writer.Next(v.Stamp), "", false, nil // its Guard stays, for an earlier home that gets this record first
		if v == used {
			left.Until, left.Shows, left.Lost, left.Mounts, left.Asked = w.Now.UTC(), time.Time{}, false, nil, nil
		}
		if to.ID == "" {
			left.Chosen = givenUp
		}
		if v.Key != key && (v == used || !v.Shared && left.Chosen != v.Chosen) {
			next = append(next, &left)
		}
	}
	if to.ID == "" {
		return next
	}
	chosen := m.chosenCopy(key, to, max(0, copies[0].Chosen)+1, w.Now)
	if made != notCarried {
		chosen.Made, chosen.Empty, chosen.Driver = made, false, "local"
	}
	if made != notCarried && used != nil {
		chosen.Options, chosen.Asked = used.Options, used.Asked
	}
	return append(next, chosen)
}

// movedUnmade returns the records by which those volumes of a load follow the others that a node was chosen for, and has not made.
func (m *Manager) movedUnmade(w *World, l load, to api.Node) (next []*VolumeCopy) {
	for _, name := range l.Unmade {
		if used := w.copyOf(name); used != nil {
			next = append(next, m.movedVolume(w, name, used, to, notCarried)...)
		}
	}
	return next
}

// movedToCopy is movedVolume for a copy that its node has made a plain volume, with the data of that moment. Home is nil if the
// volume has none. Unless then is "", the volume goes on to that node.
func (m *Manager) movedToCopy(w *World, home, own *VolumeCopy, to api.Node, moment time.Time, then api.NodeID) []*VolumeCopy {
	next := m.movedVolume(w, own.Key.Name, home, to, own.Made)
	chosen := next[len(next)-1]
	if chosen.To = then; home == nil {
		return next
	}
	last := w.Node(w.nodesWith(home)[0])
	chosen.Came = &Came{Engine: home.Key.Engine, Node: last.ID, Moment: moment, Seen: last.AbsentSince, At: w.Now.UTC()}
	for _, v := range next {
		v.Ahead = v.Key == home.Key
	}
	return next
}

// chosenCopy returns the record by which tasks use the volume of a node from now on. The engine may not have it.
func (m *Manager) chosenCopy(key VolumeKey, on api.Node, chosen int, now time.Time) *VolumeCopy {
	next := VolumeCopy{Node: on.ID, Name: on.Name, Project: m.index.projectOfVolume(key.Name), Key: key, Stamp: m.writer.First(uint64(m.index.newVolume(key, now)))}
	if old := m.index.volume(key); old != nil && !old.Removed {
		next = *old
		next.Stamp = m.writer.Next(old.Stamp)
	}
	next.Shows, next.Copy, next.Empty, next.Shared, next.Unused, next.Chosen, next.Until, next.To = time.Time{}, false, true, false, false, chosen, time.Time{}, ""
	next.Guard, next.Came, next.Ahead, next.Damaged, next.Lost, next.Mounts, next.Asked, next.ToDamaged = nil, nil, false, false, false, nil, nil, false
	next.Later = false
	return &next
}

// moveHere returns the record by which a slot that waits for a disk starts on its node with what is there.
func (m *Manager) moveHere(k SlotKey, a *Assignment, to api.Node, now time.Time) ([]gossip.Record, error) {
	next := &Home{Node: to.ID, Name: to.Name, Key: k.Home()}
	if old := m.index.homes[k.Home()]; old != nil {
		*next = *old
	}
	next.Stamp = gossip.Stamp{Major: next.Stamp.Major + 1, Mid: ranAs(k, a.Epoch()), Minor: 1, Writer: string(m.writer)}
	r, err := next.record(now)
	return []gossip.Record{r}, err
}
