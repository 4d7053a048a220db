package world

import (
	"cmp"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node that fails a self-test reports the affected drivers as lost, so all rules for a hung engine apply. This file has what a known
// fault adds to those rules.

// A Fault is the self-test that a node fails, or "". It is a single letter because it is gossiped.
type Fault string

// The faults.
const (
	DiskHangs   Fault = "h"
	DiskRejects Fault = "r" // writes fail although the disk is not full
	NetworkLost Fault = "n" // the gateway reaches none of the node's containers

	NetworkUnproven Fault = "u" // like NetworkLost, but it has never worked, so the node keeps its drivers
	EngineStopped   Fault = "e" // the engine is down, and the gateway has exited with it
)

// Subject names the part of a node that has failed, for messages.
func (f Fault) Subject() string {
	switch f {
	case NetworkLost, NetworkUnproven:
		return "task network"
	case EngineStopped:
		return "Docker engine"
	default:
		return "disk"
	}
}

// IsOutsideEngine reports whether there is a fault for which messages must not blame the engine.
func (f Fault) IsOutsideEngine() bool { return f.IsOfDisk() || f == NetworkLost }

// IsOfDisk reports whether the disk hangs or rejects writes.
func (f Fault) IsOfDisk() bool { return f == DiskHangs || f == DiskRejects }

// AllowsStop reports whether a node with the fault can be expected to stop its containers.
func (f Fault) AllowsStop() bool { return f == DiskRejects || f == NetworkLost }

// sharedFaultWait is how long a node with a fault waits before it stops a task. By
// then, each other node has tested itself, and has said so if it has the same fault.
const sharedFaultWait = 20 * time.Second

// HasFaultFor reports whether a failed self-test keeps the node from running the job.
func (n *Node) HasFaultFor(job *record.Job) bool {
	_, lost := n.LostDrivers[job.Spec.Driver]
	return lost && n.Fault != ""
}

// WhyCannotFilter returns the cause if the node runs no containers because it cannot enforce isolation, and "" otherwise. The cause comes
// from gossiped text, so it is only for messages.
func (n *Node) WhyCannotFilter(driver string) string {
	cause, found := strings.CutPrefix(n.DriverErrors, driver+": "+reason.FilterFault)
	if !found {
		return ""
	}
	return cmp.Or(strings.TrimPrefix(cause, ": "), "see orch status")
}

// DriverDownSince returns since when the node cannot stop the driver's tasks or read their volumes. A lost task network prevents neither,
// although the node reports the driver as lost.
func (n *Node) DriverDownSince(driver string) (since time.Time, down bool) {
	since, lost := n.LostDrivers[driver]
	return since, lost && n.Fault != NetworkLost
}

// ShouldSendForFault reports whether this node should move the slot away with its anonymous volumes, because its task network is lost.
func (w *World) ShouldSendForFault(job *record.Job, key record.SlotKey) bool {
	self := w.Node(w.Self)
	if self.Fault != NetworkLost || !self.HasFaultFor(job) || !w.IsRunningOrDue(job, key) {
		return false
	}
	return w.Now.Sub(self.LostDrivers[job.Spec.Driver]) >= sharedFaultWait
}

// rejectsWritesFor reports whether the node's disk has rejected writes for at least that long.
func (n *Node) rejectsWritesFor(now time.Time, duration time.Duration) bool {
	if n.Fault != DiskRejects {
		return false
	}

	for _, since := range n.LostDrivers {
		if now.Sub(since) >= duration {
			return true
		}
	}
	return false
}

// soundNodeMayTake reports whether a node without a fault could run the slot now.
func (w *World) soundNodeMayTake(job *record.Job, key record.SlotKey) bool {
	version := job.VersionForSlot(key.Slot)
	for _, node := range w.Nodes {
		isSound := node.Fault == "" && node.DiskShortage == "" && !node.LacksNetworkFor(&version.Spec)
		if isSound && w.MayTake(node, version, key) {
			return true
		}
	}
	return false
}

// MayGiveUpRepair reports whether the task is a repair that has yet to start, and that could safely start on another node instead.
// A pull does not qualify, because it may be silent for minutes. Neither does an update, which the failure would roll back.
func (w *World) MayGiveUpRepair(job *record.Job, task *record.Assignment) bool {
	isFirstStart := task.State == api.Starting && task.StartedAt.IsZero() && task.Restarts == 0
	if !isFirstStart || !task.AuctionKind.PresumesOwnerLost() || task.ReplacedHash != "" || !w.AllowsSpare(job, task.Key) {
		return false
	}

	for id, node := range w.Nodes {
		if id == task.Owner() || !node.IsSound() || !w.MayTake(node, job, task.Key) {
			continue
		}

		tasksOf := func(other *record.Job) (count int) {
			for _, placed := range w.Index.Slots.Get(other.Spec.Name) {
				if placed.Owner() == id && !placed.State.Final() {
					count++
				}
			}
			return count
		}
		if w.ConflictOn(id, NewTask{Job: job}, tasksOf) == NoConflict {
			return true
		}
	}
	return false
}

// needsSpareAfterFault is [World.NeedsSpare] for a task whose node has failed a self-test. That
// node does not take the task back.
func needsSpareAfterFault(w *World, job *record.Job, task *record.Assignment) bool {
	if !task.State.Live() || task.Unreadable {
		return false
	}
	return w.AllowsSpare(job.VersionForSlot(task.Key.Slot), task.Key) && w.soundNodeMayTake(job, task.Key)
}

// stopsBeforeLeaving reports whether the task's node stops the task before it is replaced.
func (w *World) stopsBeforeLeaving(job *record.Job, task *record.Assignment) bool {
	owner := w.Node(task.Owner())
	if !owner.HasFaultFor(job) || !owner.Fault.AllowsStop() || !owner.Alive {
		return false
	}

	hasStarted := !task.StartedAt.IsZero()
	return hasStarted && job.Spec.Type == api.ServiceJob && !w.AllowsSpare(job.VersionForSlot(task.Key.Slot), task.Key)
}

// MustStopForFault reports whether the task's node should stop it now, so that another can run it.
func (w *World) MustStopForFault(job *record.Job, task *record.Assignment) bool {
	if !task.State.Live() || !w.stopsBeforeLeaving(job, task) {
		return false
	}

	lostAt := w.Node(task.Owner()).LostDrivers[job.Spec.Driver]
	return w.Now.Sub(lostAt) >= sharedFaultWait && w.soundNodeMayTake(job, task.Key)
}

// awaitsStopForFault reports whether a replacement waits for a stop that [World.MustStopForFault]
// has begun. If the engine does not confirm the stop, the wait ends as for any hung engine.
func (w *World) awaitsStopForFault(job *record.Job, task *record.Assignment) bool {
	if task.State != api.Stopping || !w.stopsBeforeLeaving(job, task) {
		return false
	}
	return w.Now.Sub(w.SlotChangedAt(task.Key)) < time.Duration(job.Spec.StopTimeout)+DriverGrace
}

// GivesUpLease reports whether this node lets the lease of its primary expire, because its disk
// rejects writes and a node without a fault has a copy.
func (w *World) GivesUpLease(primary *record.Volume) bool {
	if w.Node(w.Self).Fault != DiskRejects || !primary.Quorum.AllowsFailover() {
		return false
	}

	for _, volume := range w.Volumes(primary.Key.Name) {
		node := w.Node(w.NodeOfVolume(volume))
		if volume.IsCopy() && node.Up() && node.Fault == "" {
			return true
		}
	}
	return false
}
