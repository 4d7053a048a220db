package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file says whether a node may take a task, as far as gossip tells. The node itself has the last word, when it bids.

// IsEligible reports whether n may get a new task of j that is tied to no node, given that it has room.
func (w *World) IsEligible(n *Node, j *record.Job) bool {
	return n.TakesTasks() && n.CanRun(j) && w.MeetsConstraints(n, j)
}

// TakesTasks reports whether the node takes new tasks now, so that auctions ask it for bids.
func (n *Node) TakesTasks() bool { return n.InService() && n.State == StateReady }

// InService reports whether the node takes new tasks, or will once it has finished starting.
func (n *Node) InService() bool { return n.Up() && !n.Moving() && !n.Cordoned() }

// CanRun reports whether the node has the driver of j, and a release that reads its record.
func (n *Node) CanRun(j *record.Job) bool { return n.HasDriver(j.Spec.Driver) && n.CanRead(j.Format) }

// HasDriver reports whether the named driver works on the node.
func (n *Node) HasDriver(driver string) bool { return slices.Contains(n.Drivers, driver) }

// MeetsConstraints reports whether no constraint of j is known to exclude n.
func (w *World) MeetsConstraints(n *Node, j *record.Job) bool { return w.WhyMisfit(j, n) == nil }

// MayTake reports whether n could take slot k of j. Unlike [World.IsEligible], it considers room and what ties the slot
// to nodes.
func (w *World) MayTake(n *Node, j *record.Job, k record.SlotKey) bool {
	return w.hasRoom(n, j, k) && w.Suits(n, j, k)
}

// Suits reports whether n could take slot k of j if it had room.
func (w *World) Suits(n *Node, j *record.Job, k record.SlotKey) bool {
	if !n.Alive || !n.CanRun(j) {
		return false
	}
	if h := w.PreferredNodes(j, k); h != nil {
		return slices.Contains(w.EligibleHolders(h), n.ID)
	}
	return n.TakesTasks() && w.MeetsConstraints(n, j) && w.LacksReplicas(j, k, n.ID) == nil
}

// hasRoom reports whether n has the resources for slot k of j. A node that has an instance of the slot needs no free
// ones, since that instance can be stopped first.
func (w *World) hasRoom(n *Node, j *record.Job, k record.SlotKey) bool {
	if j.Spec.Resources.Fits(n.Free) {
		return true
	}
	a := w.Slots(k)
	return a != nil && (a.Owner() == n.ID || a.Earlier != nil && a.Earlier.Node == n.ID)
}

// NeedlessOnlyNode returns the name of the node that has all tasks of the service j, if the job does not pack and another node suits it.
// Otherwise it returns "".
func (w *World) NeedlessOnlyNode(j *record.Job) string {
	if j.Lifecycle().Batch || j.Spec.Pack {
		return ""
	}

	var only api.NodeID
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))
		if a == nil || only != "" && a.Owner() != only {
			return ""
		}
		only = a.Owner()
	}

	for id, n := range w.Nodes {
		if id != only && w.Suits(n, j, j.Slot(0)) {
			return w.NameOf(only)
		}
	}
	return ""
}

// WhyCannotRead says that the live node n runs a release that cannot read the job of one of the slots, or returns nil.
func (w *World) WhyCannotRead(n *Node, slots ...record.SlotKey) *reason.Reason {
	for _, k := range slots {
		if j := w.Index.Jobs[k.Job]; j != nil && n.Up() && !n.CanRead(j.Format) {
			return reason.New(reason.UpgradeToRun, w.NameOf(n.ID), k.Job)
		}
	}
	return nil
}

// WhyPortTaken names a task of another job that has a host port of j on the node n, or returns nil.
func (w *World) WhyPortTaken(n *Node, j *record.Job) *reason.Reason {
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
