package core

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// If the home of volumes is away and no node takes over, or if it has lost its data, a person decides with `orch move`. The task
// then goes on with a whole copy, wherever that is, unless the person says in so many words that it is to start without data.

// Copies says who has copies of the volumes that move with a slot.
type Copies struct {
	Volumes []string
	Nodes   []api.NodeID // with a copy of one of them, sorted
	Home    api.NodeID   // "" if there is none, or it is away
}

// CopiesOf returns who has copies of the data of slot k, or nil if nobody has.
func (w *World) CopiesOf(k record.SlotKey) *Copies {
	if w.index == nil || w.Volumes == nil {
		return nil
	}
	out := &Copies{Volumes: w.loadOf(k).Volumes}
	for _, name := range out.Volumes {
		for _, v := range w.Volumes(name) {
			if v.Replica {
				out.Nodes = append(out.Nodes, w.firstWith(v))
			}
		}
		if used := w.copyOf(name); used != nil && !w.homeless(name) && w.anyOn(used) {
			out.Home = w.firstWith(used)
		}
	}
	if len(out.Nodes) == 0 {
		return nil
	}
	slices.Sort(out.Nodes)
	out.Nodes = slices.Compact(out.Nodes)
	return out
}

// Outdated lists the volumes with copies that tasks of slot k have left on a node, or that were given up there. A move there sets them aside, also if they have
// changed since: for a job with copies, nobody brings data by hand.
func (w *World) Outdated(k record.SlotKey, node api.NodeID) (names []string) {
	copies, n := w.CopiesOf(k), w.Node(node)
	if copies == nil || !n.Keeps {
		return nil
	}
	for _, name := range copies.Volumes {
		if v := w.index.Volume(record.VolumeKey{Name: name, Engine: n.Engine()}); v != nil && !v.Removed && !v.Replica && (!v.LeftAt.IsZero() || v.Priority == record.GivenUp) {
			names = append(names, name)
		}
	}
	return names
}

// LeftBehind says which volumes of slot k stay on their home, although that is up, if the task moves to a node without its data.
// It returns "" if there are none.
func (w *World) LeftBehind(k record.SlotKey, node api.NodeID) string {
	j := w.index.Jobs[k.Job]
	if j == nil || node == "" {
		return ""
	}
	var all []string
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if used := w.copyOf(name); used != nil && w.anyOn(used) && used.Key.Engine != w.Node(node).Engine() {
			all = append(all, reason.New(reason.StaysBehind, name, w.NameOf(w.firstWith(used))).String())
		}
	}
	return reason.Join(all...)
}

// WhyDirectoryLeft says that j mounts a directory of this node whose data have moved to another one as a volume, or returns nil. The
// directory is empty then, or has old data.
func (w *World) WhyDirectoryLeft(j *record.Job) *reason.Reason {
	if j == nil || w.index == nil {
		return nil
	}
	for _, path := range j.Spec.Data() {
		for _, name := range slices.Sorted(maps.Keys(w.index.Volumes)) {
			own := w.index.Volume(record.VolumeKey{Name: name, Engine: w.engine})
			if own == nil || own.Removed || !own.Replica && own.LeftAt.IsZero() {
				continue
			}
			if dir := (api.Volume{Type: "volume", Options: own.Options}).Directory(); dir != "" && strings.HasPrefix(path+"/", dir+"/") {
				return reason.New(reason.DirectoryLeft, dir, name)
			}
		}
	}
	return nil
}

// homeless reports whether there are copies of a volume whose home a person has removed. No task starts with it then, neither
// with an empty one nor with one that tasks had left long ago.
func (w *World) homeless(name string) bool {
	return w.Volumes != nil && record.LacksPrimary(w.Volumes(name))
}

// PickCopy returns the node with whose copies slot k goes on if a person moves it to the node `to`, which may be "". Found has the
// answers of the nodes in c. Whole copies come first, and of these those of `to`, and then the newest. Damaged ones are used only if
// the person has named their node, and no other can be whole.
func (w *World) PickCopy(k record.SlotKey, c *Copies, found map[api.NodeID]effect.ReplicaState, to api.NodeID) (api.NodeID, error) {
	var best, silent, damaged api.NodeID
	for _, id := range c.Nodes {
		has, answered := found[id]
		switch {
		case !answered && !w.Node(id).Left:
			silent = id
		case has.Moment.IsZero():
		case has.Damaged && (damaged == "" || w.sameEngine(id, to)):
			damaged = id
		case has.Damaged:
		case w.sameEngine(id, to):
			return to, nil
		case best == "" || has.Compare(found[best]) > 0:
			best = id
		}
	}
	names, without := strings.Join(c.Volumes, ", "), w.wayWithout(w.index.Jobs[k.Job], k).String()
	switch {
	case best != "":
		return best, nil
	case silent != "":
		return "", api.Errorf(api.NotMovable, "%s has a copy of %s, and does not answer", w.NameOf(silent), names).
			WithHint("%s", reason.Join("bring "+w.NameOf(silent)+" back, and move the task then", without))
	case damaged != "" && w.sameEngine(damaged, to):
		return to, nil
	case damaged != "":
		return "", api.Errorf(api.NotMovable, "no copy of %s is whole", names).
			WithHint("%s", reason.Join(reason.New(reason.ReplicaDamaged, w.NameOf(damaged), names, k).String(), without))
	}
	return "", api.Errorf(api.NotMovable, "no node has a whole copy of %s", names).
		WithHint(reason.TrySomeReplicas, k, w.NameOf(c.Nodes[0]))
}

// sameEngine reports whether two nodes have the same volumes.
func (w *World) sameEngine(a, b api.NodeID) bool {
	return a == b || w.Node(a).Engine() != "" && w.Node(a).Engine() == w.Node(b).Engine()
}

// OnEngineOf reports whether one of the nodes has the same volumes as another one.
func (w *World) OnEngineOf(node api.NodeID, nodes ...api.NodeID) bool {
	return node != "" && slices.ContainsFunc(nodes, func(id api.NodeID) bool { return w.sameEngine(id, node) })
}

// NodeWithout returns a node on which slot k would start with empty volumes, or an error that says how to get one.
func (w *World) NodeWithout(k record.SlotKey) (api.NodeID, error) {
	j := w.index.Jobs[k.Job]
	if free := w.nodeWithout(j, k, w.oldCopies(j, k)); free != "" {
		return free, nil
	}
	return "", api.Errorf(api.NotMovable, "each node that could run %s has data of it", k).WithHint("%s", w.wayWithCopy(k))
}

// wayWithCopy says how a person starts slot k with the best copy of its data, as far as the table tells. It returns nil if there
// are no copies.
func (w *World) wayWithCopy(k record.SlotKey) *reason.Reason {
	best := w.bestCopy(k)
	if best == nil {
		return nil
	}
	on, name := w.NameOf(w.firstWith(best)), best.Key.Name
	switch {
	case !w.anyOn(best):
		return reason.New(reason.ReplicaAway, on, name)
	case best.Damaged:
		return reason.New(reason.ReplicaDamaged, on, name, k)
	case best.SnapshotTime.IsZero() || w.CopiesOf(k).Home != "": // while its home is up, nobody notes how old it is
		return reason.New(reason.UseReplica, on, name, k)
	}
	return reason.New(reason.UseReplicaOfTime, on, name, best.SnapshotTime.UTC().Format(time.RFC3339), k)
}

// bestCopy returns the copy of data of slot k that a person should try first, or nil if there is none.
func (w *World) bestCopy(k record.SlotKey) (best *record.Volume) {
	c := w.CopiesOf(k)
	if c == nil {
		return nil
	}
	rank := func(v *record.Volume) int {
		switch n := w.Node(w.firstWith(v)); {
		case n.Left:
			return 0
		case v.Damaged:
			return 1
		case !n.Up():
			return 2
		}
		return 3
	}
	for _, name := range c.Volumes {
		for _, v := range w.Volumes(name) {
			if v.Replica && (best == nil || cmp.Or(rank(v)-rank(best), v.SnapshotTime.Compare(best.SnapshotTime)) > 0) {
				best = v
			}
		}
	}
	return best
}

// wayWithout says how a person starts slot k of j without its data, of which there are copies. It returns nil if each
// node has one: nobody is advised to delete that.
func (w *World) wayWithout(j *record.Job, k record.SlotKey) *reason.Reason {
	if free := w.nodeWithout(j, k, w.oldCopies(j, k)); free != "" {
		return reason.New(reason.StartsEmpty, k, w.NameOf(free))
	}
	return nil
}

// StayWith returns the records by which a person decides that tasks go on with the volumes that their home has now. Copies that
// have other data set these aside, and follow the home again.
func (m *Manager) StayWith(volumes []string, now time.Time) ([]gossip.Record, error) {
	var out []*record.Volume
	for _, name := range volumes {
		if used := record.PrimaryOf(m.index.Volumes[name]); used != nil {
			next := *used
			next.Priority, next.Stamp = used.Priority+1, m.writer.Next(used.Stamp)
			out = append(out, &next)
		}
	}
	return record.EncodeVolumes(out, now)
}

// LostAtHome returns the error for a person who moves slot k to its home, which has lost these volumes.
func (w *World) LostAtHome(k record.SlotKey, home api.NodeID, lost []string) error {
	return api.Errorf(api.NotMovable, "%s has lost its volume %s", w.NameOf(home), strings.Join(lost, ", ")).
		WithHint("%s; %s", w.wayWithCopy(k), reason.New(reason.StartsEmpty, k, w.NameOf(home)))
}

// LeftOut says which mount points below the volumes of a task stay on a node when the task moves, or returns "".
func (w *World) LeftOut(mounts []string, on api.NodeID) string {
	if len(mounts) == 0 {
		return ""
	}
	return reason.New(reason.MountsLeftOut, reason.List(mounts), w.NameOf(on)).String()
}

// LeftOutOf is LeftOut for the mount points that the home of slot k has noted.
func (w *World) LeftOutOf(k record.SlotKey) string {
	l := w.loadOf(k)
	if mounts := w.mountsOf(l); len(mounts) > 0 {
		for _, name := range l.Volumes {
			if used := w.copyOf(name); used != nil {
				return w.LeftOut(mounts, w.firstWith(used))
			}
		}
	}
	return ""
}

// mountsOf lists the mount points below the volumes of a load, as their home has noted them.
func (w *World) mountsOf(l record.VolumeGroup) (all reason.List) {
	for _, name := range l.Volumes {
		if used := w.copyOf(name); used != nil {
			all = append(all, used.Mounts...)
		}
	}
	return all
}
