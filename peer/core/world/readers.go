package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// replicaNodes lists the nodes that have copies of a volume to read.
func (w *World) replicaNodes(name string) (out []*Node) {
	for _, v := range w.Volumes(name) {
		if n := w.NodeOfEngine(v.Key.Engine); v.Replica && n != nil {
			out = append(out, n)
		}
	}
	return out
}

// LacksReplicas says of which volume a node has no copy, although slot k of j reads one, or returns nil.
func (w *World) LacksReplicas(j *record.Job, k record.SlotKey, id api.NodeID) *reason.Reason {
	if j == nil || w.Volumes == nil || w.Bug.ReadsAnywhere() {
		return nil
	}
	for _, name := range j.Spec.CopiesRead(k.Slot) {
		if !slices.ContainsFunc(w.replicaNodes(name), func(n *Node) bool { return n.ID == id }) {
			return reason.New(reason.NoReplicaHere, name)
		}
	}
	return nil
}

// lacksAll is like LacksReplicas, for a node that can have none of the slots.
func (w *World) lacksAll(j *record.Job, slots []int, id api.NodeID) (why *reason.Reason) {
	for _, i := range slots {
		if why = w.LacksReplicas(j, j.Slot(i), id); why == nil {
			return nil
		}
	}
	return why
}

// WhyNoReplica says why there is no copy that slot k of j could read, and what helps, or returns nil.
func (w *World) WhyNoReplica(j *record.Job, k record.SlotKey) *reason.Reason {
	if w.Volumes == nil || w.Index == nil {
		return nil
	}
	for _, name := range j.Spec.CopiesRead(k.Slot) {
		on, by := w.replicaNodes(name), w.Index.JobsMounting(name)
		copied := slices.IndexFunc(by, func(job string) bool { return w.Index.Jobs[job].Spec.Copies > 0 })
		switch up := slices.ContainsFunc(on, (*Node).Up); {
		case up:
		case len(on) > 0:
			return reason.New(reason.ReplicasAway, name, w.NameOf(on[0].ID), on[0].AbsentSince.UTC().Format(time.RFC3339))
		case copied >= 0:
			return reason.New(reason.ReplicaSoon, name, by[copied], w.ReplicationError(name))
		case len(by) > 0:
			return reason.New(reason.NoReplicas, name, by[0])
		case len(w.Volumes(name)) > 0:
			return reason.New(reason.ReplicasUnwanted, name)
		default:
			return reason.New(reason.NoSuchVolume, name)
		}
	}
	return nil
}

// CanRead returns nil if this node has the copies that one of its tasks reads.
func (w *World) CanRead(k record.SlotKey) error {
	if why := w.LacksReplicas(w.Index.Jobs[k.Job], k, w.Self); why != nil {
		return action.ElsewhereError{Why: why}
	}
	return nil
}
