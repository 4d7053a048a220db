package volumes

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Outdated lists the volumes with copies that tasks of slot k have left on a node, or that were given up there. A move there sets them aside, also if they have
// changed since: for a job with copies, nobody brings data by hand.
func Outdated(w *world.World, k record.SlotKey, node api.NodeID) (names []string) {
	copies, n := w.ReplicasOf(k), w.Node(node)
	if copies == nil || !n.SetsAside {
		return nil
	}
	for _, name := range copies.Volumes {
		if v := w.Index.Volume(record.VolumeKey{Name: name, Engine: n.Engine()}); v != nil && !v.Removed && !v.Replica && (!v.LeftAt.IsZero() || v.Priority == record.GivenUp) {
			names = append(names, name)
		}
	}
	return names
}

// LeftBehind says which volumes of slot k stay on their home, although that is up, if the task moves to a node without its data.
// It returns "" if there are none.
func LeftBehind(w *world.World, k record.SlotKey, node api.NodeID) string {
	j := w.Index.Jobs[k.Job]
	if j == nil || node == "" {
		return ""
	}
	var all []string
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if used := w.PrimaryOf(name); used != nil && w.IsReachable(used) && used.Key.Engine != w.Node(node).Engine() {
			all = append(all, reason.New(reason.StaysBehind, name, w.NameOf(w.NodeOfVolume(used))).String())
		}
	}
	return reason.Join(all...)
}

// PickReplica returns the node with whose copies slot k goes on if a person moves it to the node `to`, which may be "". Found has the
// answers of the nodes in c. Whole copies come first, and of these those of `to`, and then the newest. Damaged ones are used only if
// the person has named their node, and no other can be whole.
func PickReplica(w *world.World, k record.SlotKey, c *world.Replicas, found map[api.NodeID]effect.ReplicaState, to api.NodeID) (api.NodeID, error) {
	var best, silent, damaged api.NodeID
	for _, id := range c.Nodes {
		has, answered := found[id]
		switch {
		case !answered && !w.Node(id).Left:
			silent = id
		case has.Moment.IsZero():
		case has.Damaged && (damaged == "" || sameEngine(w, id, to)):
			damaged = id
		case has.Damaged:
		case sameEngine(w, id, to):
			return to, nil
		case best == "" || has.Compare(found[best]) > 0:
			best = id
		}
	}
	names, without := strings.Join(c.Volumes, ", "), w.AdviseEmpty(w.Index.Jobs[k.Job], k).String()
	switch {
	case best != "":
		return best, nil
	case silent != "":
		return "", api.Errorf(api.NotMovable, "%s has a copy of %s, and does not answer", w.NameOf(silent), names).
			WithHint("%s", reason.Join("bring "+w.NameOf(silent)+" back, and move the task then", without))
	case damaged != "" && sameEngine(w, damaged, to):
		return to, nil
	case damaged != "":
		return "", api.Errorf(api.NotMovable, "no copy of %s is whole", names).
			WithHint("%s", reason.Join(reason.New(reason.ReplicaDamaged, w.NameOf(damaged), names, k).String(), without))
	}
	return "", api.Errorf(api.NotMovable, "no node has a whole copy of %s", names).
		WithHint(reason.TrySomeReplicas, k, w.NameOf(c.Nodes[0]))
}

// sameEngine reports whether two nodes have the same volumes.
func sameEngine(w *world.World, a, b api.NodeID) bool {
	return a == b || w.Node(a).Engine() != "" && w.Node(a).Engine() == w.Node(b).Engine()
}

// OnEngineOf reports whether one of the nodes has the same volumes as another one.
func OnEngineOf(w *world.World, node api.NodeID, nodes ...api.NodeID) bool {
	return node != "" && slices.ContainsFunc(nodes, func(id api.NodeID) bool { return sameEngine(w, id, node) })
}

// NodeWithout returns a node on which slot k would start with empty volumes, or an error that says how to get one.
func NodeWithout(w *world.World, k record.SlotKey) (api.NodeID, error) {
	j := w.Index.Jobs[k.Job]
	if free := w.NodeWithout(j, k, w.OldDataOf(j, k)); free != "" {
		return free, nil
	}
	return "", api.Errorf(api.NotMovable, "each node that could run %s has data of it", k).WithHint("%s", w.AdviseReplica(k))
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

// LostAtPrimary returns the error for a person who moves slot k to its home, which has lost these volumes.
func LostAtPrimary(w *world.World, k record.SlotKey, home api.NodeID, lost []string) error {
	return api.Errorf(api.NotMovable, "%s has lost its volume %s", w.NameOf(home), strings.Join(lost, ", ")).
		WithHint("%s; %s", w.AdviseReplica(k), reason.New(reason.StartsEmpty, k, w.NameOf(home)))
}

// LeftOut says which mount points below the volumes of a task stay on a node when the task moves, or returns "".
func LeftOut(w *world.World, mounts []string, on api.NodeID) string {
	if len(mounts) == 0 {
		return ""
	}
	return reason.New(reason.MountsLeftOut, reason.List(mounts), w.NameOf(on)).String()
}

// LeftOutOf is LeftOut for the mount points that the home of slot k has noted.
func LeftOutOf(w *world.World, k record.SlotKey) string {
	l := w.GroupOf(k)
	if mounts := mountsOf(w, l); len(mounts) > 0 {
		for _, name := range l.Volumes {
			if used := w.PrimaryOf(name); used != nil {
				return LeftOut(w, mounts, w.NodeOfVolume(used))
			}
		}
	}
	return ""
}

// mountsOf lists the mount points below the volumes of a load, as their home has noted them.
func mountsOf(w *world.World, l record.VolumeGroup) (all reason.List) {
	for _, name := range l.Volumes {
		if used := w.PrimaryOf(name); used != nil {
			all = append(all, used.Mounts...)
		}
	}
	return all
}
