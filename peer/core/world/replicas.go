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

// Replicas says which nodes have copies of the volumes in one volume group.
type Replicas struct {
	Volumes []string     // the names of the group's volumes that have data
	Nodes   []api.NodeID // the nodes with a copy of at least one of the volumes, sorted
	Primary api.NodeID   // the node with the first primary that has copies; "" if there is none, or one is unreachable
}

// ReplicasOf returns the nodes that have copies of the volumes in the slot's volume group, or nil if there are no copies.
func (w *World) ReplicasOf(k record.SlotKey) *Replicas {
	if w.Index == nil || w.Volumes == nil {
		return nil
	}

	out := &Replicas{Volumes: w.GroupOf(k).Volumes}
	anyPrimaryDown := false
	for _, name := range out.Volumes {
		for _, v := range w.Volumes(name) {
			if v.Replica {
				out.Nodes = append(out.Nodes, w.NodeOfVolume(v))
			}
		}
		if primary := w.PrimaryOf(name); primary != nil && !w.LacksPrimary(name) && len(w.ReplicaEngines(name)) > 0 {
			out.Primary = cmp.Or(out.Primary, w.NodeOfVolume(primary))
			anyPrimaryDown = anyPrimaryDown || !w.IsReachable(primary)
		}
	}

	if anyPrimaryDown {
		out.Primary = ""
	}
	if len(out.Nodes) == 0 {
		return nil
	}

	slices.Sort(out.Nodes)
	out.Nodes = slices.Compact(out.Nodes)
	return out
}

// ReplicaNodes lists the nodes that have a copy of the named volume.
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

// LacksReplicas returns a reason if volume copies prevent the slot from running on the node, or nil. There are two cases. The task may need
// to read a copy that the node lacks, as a backup job does (see [api.Volume.OfCopy]). Or the task may write to a volume that the node keeps
// a copy of, which would block updates of that copy.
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

// whyBlocksReplica returns a reason if the slot's task would write to a volume that the node keeps a copy of, or nil. A copy can be neither
// updated nor promoted while its volume has files or writers. Only mounts that do not tie the task to the primary are affected: scratch
// space, and the mounts of global jobs.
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

// WhyLacksReplica returns a reason if the node has no copy of the named volume, or nil if it has one.
func (w *World) WhyLacksReplica(name string, id api.NodeID) *reason.Reason {
	// Only the simulator sets planted bugs.
	if w.Bug == planted.ReadsAnywhere || slices.ContainsFunc(w.ReplicaNodes(name), func(n *Node) bool { return n.ID == id }) {
		return nil
	}
	return reason.New(reason.NoReplicaHere, name)
}

// lacksReplicasForAll returns a reason if [World.LacksReplicas] rules out the node for all of the given slots. It returns nil if the node
// could run at least one of them.
func (w *World) lacksReplicasForAll(j *record.Job, slots []int, id api.NodeID) (why *reason.Reason) {
	for _, i := range slots {
		why = w.LacksReplicas(j, j.Slot(i), id)
		if why == nil {
			return nil
		}
	}
	return why
}

// PromotedVolume returns the first of the slot's volumes whose primary was promoted from a copy, or nil. The record's Failover field
// describes the promotion.
func (w *World) PromotedVolume(j *record.Job, k record.SlotKey) (primary *record.Volume) {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := w.PrimaryOf(name); primary != nil && primary.Failover != nil {
			return primary
		}
	}
	return nil
}

// WhyOldPrimaryWrites returns a reason if a slot that a user has moved must wait, because tasks on the volume's old primary may still hold
// a lease to write. Otherwise it returns nil. The usual wait for an unreachable owner is not enough: the job may have been changed or
// recreated, or the owner removed from the cluster.
func (w *World) WhyOldPrimaryWrites(volume string, k record.SlotKey) *reason.Reason {
	primary, a := w.PrimaryOf(volume), w.Slots(k)
	if w.Volumes == nil || w.Bug == planted.SkipsOldLease { // only the simulator plants bugs
		return nil
	}

	// There is nothing to wait for if the voters approved the failover, or if the slot is already on the new primary.
	if primary != nil {
		agreed := primary.Failover != nil && primary.Failover.Agreed > 0
		arrived := a != nil && w.Node(a.Owner()).Engine() == primary.Key.Engine
		if agreed || arrived {
			return nil
		}
	}

	for _, v := range w.Volumes(volume) {
		wasPrimary := v != primary && (v.AwaitsDemotion || !v.LeftAt.IsZero())

		// With one or two voters, the primary's own vote is enough, so it has no lease that could expire.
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

// whyLeaseLasts returns a reason if tasks may still be writing under the lease of a volume's old primary, or nil. The current primary and
// the assignment may be nil.
func (w *World) whyLeaseLasts(old, primary *record.Volume, a *record.Assignment) *reason.Reason {
	n := w.Node(w.NodeOfVolume(old))
	lease := time.Duration(old.Quorum.LeaseTime)
	leftRecently := w.Now.Before(old.LeftAt.Add(lease))
	ownsSlot := a != nil && a.Owner() == n.ID

	newNodeName := "another node"
	if primary != nil {
		newNodeName = w.NameOf(w.NodeOfVolume(primary))
	}

	switch {
	// An unreachable node may keep writing until its lease expires.
	case !n.Up() && w.Now.Before(n.AbsentSince.Add(lease)) && (old.AwaitsDemotion || leftRecently):
		return reason.New(reason.OldPrimaryMayWrite, newNodeName, cmp.Or(old.NodeName, w.NameOf(n.ID)), lease)
	// A reachable node clears old.Quorum once its tasks have stopped, which ends this wait.
	case n.Up() && n.SetsAside && leftRecently && !ownsSlot:
		return reason.New(reason.OldPrimaryStops, newNodeName, w.NameOf(n.ID))
	}
	return nil
}

// ReplicaEngines lists the engines with a copy of the named volume, sorted.
func (w *World) ReplicaEngines(name string) (engines []string) {
	for _, v := range w.Index.Volumes[name] {
		if v.IsReplica() {
			engines = append(engines, v.Key.Engine)
		}
	}
	slices.Sort(engines)
	return engines
}
