package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file estimates from gossip whether a node can accept a task. The node itself makes the final decision when it bids.

// IsEligible reports whether the node may receive a new task of the job. It assumes that the node has enough capacity,
// and that nothing ties the task to a particular node.
func (w *World) IsEligible(node *Node, job *record.Job) bool {
	return node.TakesTasks() && node.CanRun(job) && w.MeetsConstraints(node, job)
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
func (w *World) MeetsConstraints(node *Node, job *record.Job) bool {
	return w.WhyConstraintUnmet(job, node) == nil
}

// MayTake reports whether the node could run the slot now. Unlike [World.IsEligible], it also checks free capacity and
// whether the slot is tied to particular nodes.
func (w *World) MayTake(node *Node, job *record.Job, key record.SlotKey) bool {
	return w.hasCapacity(node, job, key) && w.Suits(node, job, key)
}

// Suits reports whether the node could run the slot, ignoring free capacity.
func (w *World) Suits(node *Node, job *record.Job, key record.SlotKey) bool {
	if !node.Alive || !node.CanRun(job) {
		return false
	}

	// A slot that is tied to certain nodes runs there regardless of constraints.
	if preferred := w.PreferredNodes(job, key); preferred != nil {
		return slices.Contains(w.EligibleHolders(preferred), node.ID)
	}
	return node.TakesTasks() && w.MeetsConstraints(node, job) && w.LacksReplicas(job, key, node.ID) == nil
}

// hasCapacity reports whether the node has enough CPU and memory for the slot.
func (w *World) hasCapacity(node *Node, job *record.Job, key record.SlotKey) bool {
	if job.Spec.Resources.Fits(node.Free) {
		return true
	}

	// A node that already has an instance of the slot can stop that instance first.
	attempt := w.AssignmentOf(key)
	if attempt == nil {
		return false
	}
	if attempt.Owner() == node.ID {
		return true
	}
	return attempt.OldInstance != nil && attempt.OldInstance.Node == node.ID
}

// AvoidableSingleNode returns the name of the node that runs all tasks of a service, if another node could run them too.
// It returns "" otherwise, and for jobs that ask to be packed.
func (w *World) AvoidableSingleNode(job *record.Job) string {
	if job.Lifecycle().Batch || job.Spec.Pack {
		return ""
	}

	owner, ok := commonOwner(w, job)
	if !ok {
		return ""
	}

	for id, node := range w.Nodes {
		if id != owner && w.Suits(node, job, job.Slot(0)) {
			return w.NameOf(owner)
		}
	}
	return ""
}

// commonOwner returns the node that owns all wanted slots of the job. It returns false if a slot was never placed, or
// if the owners differ.
func commonOwner(w *World, job *record.Job) (api.NodeID, bool) {
	var owner api.NodeID
	for slot := range w.Wanted(job) {
		attempt := w.AssignmentOf(job.Slot(slot))
		if attempt == nil {
			return "", false
		}
		if owner != "" && attempt.Owner() != owner {
			return "", false
		}
		owner = attempt.Owner()
	}
	return owner, true
}

// WhyCannotRead returns a reason if the node is up but its version of orch is too old to read the job of one of the
// slots. Otherwise it returns nil.
func (w *World) WhyCannotRead(node *Node, slots ...record.SlotKey) *reason.Reason {
	for _, key := range slots {
		job := w.Index.Jobs[key.Job]
		if job == nil {
			continue
		}
		if node.Up() && !node.CanRead(job.Format) {
			return reason.New(reason.UpgradeToRun, w.NameOf(node.ID), key.Job)
		}
	}
	return nil
}

// WhyPortTaken returns a reason if another job's task on the node already uses a host port that this job needs.
// Otherwise it returns nil.
func (w *World) WhyPortTaken(node *Node, job *record.Job) *reason.Reason {
	for _, port := range job.Spec.HostPorts() {
		for _, other := range w.Index.SortedJobs() {
			if other.Spec.Name == job.Spec.Name {
				continue
			}
			if !slices.ContainsFunc(other.Spec.HostPorts(), port.Collides) {
				continue
			}
			if attempt := liveAttemptOn(w, other, node); attempt != nil {
				return reason.New(reason.PortTakenBy, attempt.Key, port.Published)
			}
		}
	}
	return nil
}

// liveAttemptOn returns the assignment of the job's first wanted slot that is live on the node, or nil.
func liveAttemptOn(w *World, job *record.Job, node *Node) *record.Assignment {
	for slot := range w.Wanted(job) {
		attempt := w.AssignmentOf(job.Slot(slot))
		if attempt != nil && attempt.Owner() == node.ID && attempt.State.Live() {
			return attempt
		}
	}
	return nil
}
