package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// PrimaryOf returns the copy of a volume that tasks have to use, or nil if any node may start them.
func (w *World) PrimaryOf(name string) *record.Volume {
	if w.Volumes == nil {
		return nil
	}
	return record.PrimaryOf(w.Volumes(name))
}

// PrimaryFor returns the copy of a volume that slot k of j has to use, or nil if any node may start it. Nodes of
// the second release say of every driver but Docker's own that its data is on the network. If j says
// otherwise, the data is where the task ran last.
func (w *World) PrimaryFor(j *record.Job, k record.SlotKey, name string) *record.Volume {
	used := w.PrimaryOf(name)
	if used != nil || w.Volumes == nil || !j.Spec.StaysOnNode(name) {
		return used
	}
	copies, last := w.Volumes(name), w.Slots(k)
	if last == nil || len(copies) > 0 && copies[0].Priority == record.GivenUp {
		return nil
	}
	on := w.Node(last.Owner())
	if i := slices.IndexFunc(copies, func(c *record.Volume) bool { return !c.Replica && (c.Node == on.ID || c.Key.Engine == on.Engine()) }); i >= 0 {
		return copies[i]
	}
	return nil
}

// NodesWith lists the nodes that have a copy: those on its engine or, if none is known, the one
// that made it.
func (w *World) NodesWith(c *record.Volume) (out []api.NodeID) {
	for id, n := range w.Nodes {
		if n.Engine() == c.Key.Engine && !n.Left {
			out = append(out, id)
		}
	}
	if len(out) == 0 {
		return []api.NodeID{c.Node}
	}
	slices.Sort(out)
	return out
}

func (w *World) DescribeVolume(c *record.Volume) *reason.Reason {
	name := cmp.Or(c.NodeName, c.Node.Short())
	if with := w.NodesWith(c); !slices.Contains(with, c.Node) {
		name = w.NameOf(with[0]) // the engine has got another node since
	}
	return reason.New(reason.HasVolume, name, c.Key.Name)
}

// DataLost returns the refusal of a slot that needs one of the lost volumes, or nil.
func (w *World) DataLost(j *record.Job, k record.SlotKey, lost []string) *api.Refusal {
	if j == nil || len(lost) == 0 {
		return nil
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if slices.Contains(lost, name) {
			why := reason.New(reason.VolumeLost, name, k, w.NameOf(w.Self))
			if way := w.AdviseReplica(k); way != nil {
				why = reason.New(reason.VolumeLostWithAdvice, name, way, reason.New(reason.StartsEmpty, k, w.NameOf(w.Self)))
			} else if old := w.AdviseOldData(j, k, w.Self); old != nil {
				why = reason.New(reason.VolumeLostWithAdvice, name, old, reason.New(reason.StartsEmpty, k, w.NameOf(w.Self)))
			}
			return &api.Refusal{Code: bidding.CodeDataLost, Retry: bidding.RetryNever, Reason: why.String()}
		}
	}
	return nil
}
