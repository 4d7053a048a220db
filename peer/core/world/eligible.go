package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file estimates from gossip whether a node can accept a task. The node itself makes the final decision when it bids.

// IsEligible reports whether the node may receive a new task of the job. It assumes that the node has enough capacity, and that nothing
// ties the task to a particular node.
func (w *World) IsEligible(n *Node, j *record.Job) bool {
	return n.TakesTasks() && n.CanRun(j) && w.MeetsConstraints(n, j)
}

// TakesTasks reports whether the node takes new tasks now, so that auctions ask it for bids.
func (n *Node) TakesTasks() bool { return n.InService() && n.State == StateReady }

// InService reports whether the node takes new tasks, or will once it has finished starting.
func (n *Node) InService() bool { return n.Up() && !n.IsEvacuating() && !n.Cordoned() }

// CanRun reports whether the node has the job's driver, and runs a version of orch that can read the job's record.
func (n *Node) CanRun(j *record.Job) bool { return n.HasDriver(j.Spec.Driver) && n.CanRead(j.Format) }

// HasDriver reports whether the named driver works on the node.
func (n *Node) HasDriver(driver string) bool { return slices.Contains(n.Drivers, driver) }

// MeetsConstraints reports whether the node satisfies the job's constraints, as far as its properties are known.
func (w *World) MeetsConstraints(n *Node, j *record.Job) bool {
	return w.WhyConstraintUnmet(j, n) == nil
}

// MayTake reports whether the node could run the slot now. Unlike [World.IsEligible], it also checks free capacity and whether the slot is
// tied to particular nodes.
func (w *World) MayTake(n *Node, j *record.Job, k record.SlotKey) bool {
	return w.hasCapacity(n, j, k) && w.Suits(n, j, k)
}

// Suits reports whether the node could run the slot, ignoring free capacity.
func (w *World) Suits(n *Node, j *record.Job, k record.SlotKey) bool {
	if !n.Alive || !n.CanRun(j) {
		return false
	}

	// A slot that is tied to certain nodes runs there regardless of constraints.
	if preferred := w.PreferredNodes(j, k); preferred != nil {
		return slices.Contains(w.EligibleHolders(preferred), n.ID)
	}
	return n.TakesTasks() && w.MeetsConstraints(n, j) && w.LacksReplicas(j, k, n.ID) == nil
}

// hasCapacity reports whether the node has enough free CPU and memory for the slot. A node that already has an instance of the slot always
// qualifies, because it can stop that instance first.
func (w *World) hasCapacity(n *Node, j *record.Job, k record.SlotKey) bool {
	if j.Spec.Resources.Fits(n.Free) {
		return true
	}
	a := w.Slots(k)
	return a != nil && (a.Owner() == n.ID || a.Earlier != nil && a.Earlier.Node == n.ID)
}

// AvoidableSingleNode detects a service whose tasks are all on one node although another node could run them, and returns the name of their
// node. It returns "" otherwise, and for jobs that ask to be packed.
func (w *World) AvoidableSingleNode(j *record.Job) string {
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

// WhyCannotRead returns a reason if the node is up but its version of orch is too old to read the job of one of the slots. Otherwise it
// returns nil.
func (w *World) WhyCannotRead(n *Node, slots ...record.SlotKey) *reason.Reason {
	for _, k := range slots {
		if j := w.Index.Jobs[k.Job]; j != nil && n.Up() && !n.CanRead(j.Format) {
			return reason.New(reason.UpgradeToRun, w.NameOf(n.ID), k.Job)
		}
	}
	return nil
}

// WhyPortTaken returns a reason if another job's task on the node already uses a host port that this job needs. Otherwise it returns nil.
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
