package world

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Replicas says which nodes have replicas of the volumes in one volume group.
type Replicas struct {
	Volumes []string     // the names of the group's volumes that have data
	Nodes   []api.NodeID // the nodes with a replica of at least one of the volumes, sorted
	Primary api.NodeID   // the node with the first primary that has replicas; "" if there is none, or one is away
}

// ReplicasOf returns which nodes have replicas of the volume group of slot k, or nil if none has.
func (w *World) ReplicasOf(k record.SlotKey) *Replicas {
	if w.Index == nil || w.Volumes == nil {
		return nil
	}

	out := &Replicas{Volumes: w.GroupOf(k).Volumes}
	away := false
	for _, name := range out.Volumes {
		for _, v := range w.Volumes(name) {
			if v.Replica {
				out.Nodes = append(out.Nodes, w.NodeOfVolume(v))
			}
		}
		if primary := w.PrimaryOf(name); primary != nil && !w.LacksPrimary(name) && len(w.ReplicaEngines(name)) > 0 {
			out.Primary = cmp.Or(out.Primary, w.NodeOfVolume(primary))
			away = away || !w.IsReachable(primary)
		}
	}

	if away {
		out.Primary = ""
	}
	if len(out.Nodes) == 0 {
		return nil
	}

	slices.Sort(out.Nodes)
	out.Nodes = slices.Compact(out.Nodes)
	return out
}

// ReplicaNodes lists the nodes that have a replica of the named volume.
func (w *World) ReplicaNodes(name string) (out []*Node) {
	for _, v := range w.Volumes(name) {
		if !v.Replica {
			continue
		}
		if n := w.NodeOfEngine(v.Key.Engine); n != nil {
			out = append(out, n)
		}
	}
	return out
}

// LacksReplicas returns why replicas prevent slot k of j from running on the node, or nil. There are two cases:
//
//   - The task reads a replica that the node lacks, as a backup job may. See [api.Volume.OfCopy].
//   - The task would write to a volume of which the node has a replica, and so block that replica.
func (w *World) LacksReplicas(j *record.Job, k record.SlotKey, id api.NodeID) *reason.Reason {
	if j == nil || w.Volumes == nil {
		return nil
	}
	for _, name := range j.Spec.CopiesRead(k.Slot) {
		if why := w.WhyLacksReplica(name, id); why != nil {
			return why
		}
	}
	return w.whyBlocksReplica(j, k, id)
}

// whyBlocksReplica names a volume that slot k of j writes to on any node, as a global job or as scratch space, and of which the node id
// has a replica. It returns nil if there is none. A replica can be neither updated nor promoted while its volume has files or writers.
func (w *World) whyBlocksReplica(j *record.Job, k record.SlotKey, id api.NodeID) *reason.Reason {
	for _, v := range j.Spec.Volumes {
		if !v.Named() || v.ReadOnly {
			continue
		}

		name := v.For(k.Slot).Source
		hasReplica := slices.ContainsFunc(w.ReplicaNodes(name), func(n *Node) bool { return n.ID == id })
		if hasReplica && !slices.Contains(j.Spec.BindingVolumes(k.Slot), name) {
			return reason.New(reason.WritesToReplica, name)
		}
	}
	return nil
}

// WhyLacksReplica says that the node id has no replica of the named volume, or returns nil.
func (w *World) WhyLacksReplica(name string, id api.NodeID) *reason.Reason {
	if w.Bug == planted.ReadsAnywhere || slices.ContainsFunc(w.ReplicaNodes(name), func(n *Node) bool { return n.ID == id }) {
		return nil
	}
	return reason.New(reason.NoReplicaHere, name)
}

// lacksReplicasForAll returns the reason of [World.LacksReplicas] if the node id lacks a replica for each of these slots of
// j, and nil if it could run one of them.
func (w *World) lacksReplicasForAll(j *record.Job, slots []int, id api.NodeID) (why *reason.Reason) {
	for _, i := range slots {
		why = w.LacksReplicas(j, j.Slot(i), id)
		if why == nil {
			return nil
		}
	}
	return why
}

// PromotedVolume returns the first primary among the volumes of slot k of j that was promoted from a replica, or nil. Its
// Failover field says how that happened.
func (w *World) PromotedVolume(j *record.Job, k record.SlotKey) (primary *record.Volume) {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := w.PrimaryOf(name); primary != nil && primary.Failover != nil {
			return primary
		}
	}
	return nil
}

// WhyOldPrimaryWrites returns a reason if slot k, which a user has moved, must wait because tasks on the volume's old primary may still
// hold a lease. Otherwise it returns nil. The usual wait for an absent owner does not cover this: the job may have been changed or
// recreated, or the owner removed from the cluster.
func (w *World) WhyOldPrimaryWrites(volume string, k record.SlotKey) *reason.Reason {
	primary, a := w.PrimaryOf(volume), w.Slots(k)
	if w.Volumes == nil || w.Bug == planted.SkipsOldLease {
		return nil
	}

	if primary != nil {
		agreed := primary.Failover != nil && primary.Failover.Agreed > 0
		arrived := a != nil && w.Node(a.Owner()).Engine() == primary.Key.Engine
		if agreed || arrived {
			return nil
		}
	}

	for _, v := range w.Volumes(volume) {
		wasPrimary := v != primary && (v.AwaitsDemotion || !v.LeftAt.IsZero())
		hadLease := v.Quorum != nil && len(v.Quorum.Voters) > 2
		if !wasPrimary || !hadLease {
			continue
		}
		if why := w.whyLeaseLasts(v, primary, a); why != nil {
			return why
		}
	}
	return nil
}

// whyLeaseLasts says that tasks may still write under the lease of old, a former primary, or returns nil. The present
// primary and the slot's record a may be nil.
func (w *World) whyLeaseLasts(old, primary *record.Volume, a *record.Assignment) *reason.Reason {
	n := w.Node(w.NodeOfVolume(old))
	lease := time.Duration(old.Quorum.LeaseTime)
	recent := w.Now.Before(old.LeftAt.Add(lease))
	ownsSlot := a != nil && a.Owner() == n.ID

	on := "another node"
	if primary != nil {
		on = w.NameOf(w.NodeOfVolume(primary))
	}

	switch {
	case !n.Up() && w.Now.Before(n.AbsentSince.Add(lease)) && (old.AwaitsDemotion || recent):
		return reason.New(reason.OldPrimaryMayWrite, on, cmp.Or(old.NodeName, w.NameOf(n.ID)), lease)
	case n.Up() && n.SetsAside && recent && !ownsSlot: // n clears old.Quorum once its tasks have stopped
		return reason.New(reason.OldPrimaryStops, on, w.NameOf(n.ID))
	}
	return nil
}

// ReplicaEngines lists the engines with a replica of the named volume, sorted.
func (w *World) ReplicaEngines(name string) (engines []string) {
	for _, v := range w.Index.Volumes[name] {
		if v.IsReplica() {
			engines = append(engines, v.Key.Engine)
		}
	}
	slices.Sort(engines)
	return engines
}
