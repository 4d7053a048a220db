package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file says whether a node could run a task once its data are there, so that they are not taken there in vain.

// WhyCannotRead says that the live node n runs a release that cannot read the job of one of the slots, or returns nil.
func (w *World) WhyCannotRead(n *Node, slots ...record.SlotKey) *reason.Reason {
	for _, k := range slots {
		if j := w.Index.Jobs[k.Job]; j != nil && n.Up() && !n.CanRead(j.Format) {
			return reason.New(reason.UpgradeToRun, w.NameOf(n.ID), k.Job)
		}
	}
	return nil
}

// whyRefusesWith says why the node of the replica v would refuse slot k after a user's move, or returns nil. Constraints do not
// count, since a job that has run stays with its data.
func (w *World) whyRefusesWith(v *record.Volume, k record.SlotKey) *reason.Reason {
	j, n := w.Index.Jobs[k.Job], w.Node(w.NodeOfVolume(v))
	if j == nil || !n.Up() {
		return nil
	}
	if why := cmp.Or(w.WhyCannotRead(n, k), w.whyPortTaken(n, j)); why != nil {
		return why
	}
	primary := w.PrimaryOf(v.Key.Name)
	if primary != nil && !w.IsReachable(primary) && w.meetsConstraints(n, j) {
		return reason.FromText(v.Refusal)
	}
	return nil
}

// whyPortTaken names a task of another job that has a host port of j on the node n, or returns nil.
func (w *World) whyPortTaken(n *Node, j *record.Job) *reason.Reason {
	for _, port := range j.Spec.HostPorts() {
		for _, other := range w.Index.SortedJobs() {
			if other.Spec.Name == j.Spec.Name || !slices.ContainsFunc(other.Spec.HostPorts(), port.Collides) {
				continue
			}
			for i := range w.Wanted(other) {
				if a := w.Slots(other.Slot(i)); a != nil && a.Owner() == n.ID && a.State.Live() {
					return reason.New(reason.PortTakenBy, a.Key, port.Published)
				}
			}
		}
	}
	return nil
}
