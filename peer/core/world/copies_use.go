package world

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// If the home of volumes is away and no node takes over, or if it has lost its data, a person decides with `orch move`. The task
// then goes on with a whole copy, wherever that is, unless the person says in so many words that it is to start without data.

// Replicas says who has copies of the volumes that move with a slot.
type Replicas struct {
	Volumes []string
	Nodes   []api.NodeID // with a copy of one of them, sorted
	Primary api.NodeID   // "" if there is none, or it is away
}

// ReplicasOf returns who has copies of the data of slot k, or nil if nobody has.
func (w *World) ReplicasOf(k record.SlotKey) *Replicas {
	if w.Index == nil || w.Volumes == nil {
		return nil
	}
	out := &Replicas{Volumes: w.GroupOf(k).Volumes}
	for _, name := range out.Volumes {
		for _, v := range w.Volumes(name) {
			if v.Replica {
				out.Nodes = append(out.Nodes, w.NodeOfVolume(v))
			}
		}
		if used := w.PrimaryOf(name); used != nil && !w.LacksPrimary(name) && w.IsReachable(used) {
			out.Primary = w.NodeOfVolume(used)
		}
	}
	if len(out.Nodes) == 0 {
		return nil
	}
	slices.Sort(out.Nodes)
	out.Nodes = slices.Compact(out.Nodes)
	return out
}

// WhyDirectoryLeft says that j mounts a directory of this node whose data have moved to another one as a volume, or returns nil. The
// directory is empty then, or has old data.
func (w *World) WhyDirectoryLeft(j *record.Job) *reason.Reason {
	if j == nil || w.Index == nil {
		return nil
	}
	for _, path := range j.Spec.Data() {
		for _, name := range slices.Sorted(maps.Keys(w.Index.Volumes)) {
			own := w.Index.Volume(record.VolumeKey{Name: name, Engine: w.Engine})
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

// LacksPrimary reports whether there are copies of a volume whose home a person has removed. No task starts with it then, neither
// with an empty one nor with one that tasks had left long ago.
func (w *World) LacksPrimary(name string) bool {
	return w.Volumes != nil && record.LacksPrimary(w.Volumes(name))
}

// AdviseReplica says how a person starts slot k with the best copy of its data, as far as the table tells. It returns nil if there
// are no copies.
func (w *World) AdviseReplica(k record.SlotKey) *reason.Reason {
	best := w.bestReplica(k)
	if best == nil {
		return nil
	}
	on, name := w.NameOf(w.NodeOfVolume(best)), best.Key.Name
	switch {
	case !w.IsReachable(best):
		return reason.New(reason.ReplicaAway, on, name)
	case best.Damaged:
		return reason.New(reason.ReplicaDamaged, on, name, k)
	case best.SnapshotTime.IsZero() || w.ReplicasOf(k).Primary != "": // while its home is up, nobody notes how old it is
		return reason.New(reason.UseReplica, on, name, k)
	}
	return reason.New(reason.UseReplicaOfTime, on, name, best.SnapshotTime.UTC().Format(time.RFC3339), k)
}

// bestReplica returns the copy of data of slot k that a person should try first, or nil if there is none.
func (w *World) bestReplica(k record.SlotKey) (best *record.Volume) {
	c := w.ReplicasOf(k)
	if c == nil {
		return nil
	}
	rank := func(v *record.Volume) int {
		switch n := w.Node(w.NodeOfVolume(v)); {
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

// AdviseEmpty says how a person starts slot k of j without its data, of which there are copies. It returns nil if each
// node has one: nobody is advised to delete that.
func (w *World) AdviseEmpty(j *record.Job, k record.SlotKey) *reason.Reason {
	if free := w.NodeWithout(j, k, w.OldDataOf(j, k)); free != "" {
		return reason.New(reason.StartsEmpty, k, w.NameOf(free))
	}
	return nil
}
