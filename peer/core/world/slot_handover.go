package world

// This file finds the old instance that serves a slot until its successor is good.

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// IsInHandover reports whether the slot's task is recorded as running, but its node is stopping it or has stopped it to finish a move.
func (w *World) IsInHandover(key record.SlotKey) bool {
	task := w.AssignmentOf(key)
	if task == nil || task.State != api.Running || task.HandoverBoot == "" {
		return false
	}
	return task.HandoverBoot == w.Node(task.Owner()).Boot
}

// OldInstanceToKeep is called when a task is about to be replaced. It describes the container that keeps serving until the
// replacement is ready, or returns nil if there is none. The task may be nil.
func (w *World) OldInstanceToKeep(task *record.Assignment) *record.OldInstance {
	if task == nil || task.Unreadable {
		return nil
	}

	// Until this task has taken over, its predecessor keeps serving.
	stillReplacing := task.ReplacedHash != "" && task.OldInstance != nil
	if task.State != api.Running || stillReplacing {
		return task.OldInstance
	}

	if !w.Node(task.Owner()).Up() {
		return nil
	}
	return &record.OldInstance{
		Epoch:       task.RunEpoch(),
		Node:        task.Owner(),
		Hash:        task.Hash,
		ContainerID: task.ContainerID,
		StartedAt:   task.StartedAt,
		OpenPorts:   task.OpenPorts,
		HealthyAt:   task.HealthyAt,
	}
}

// RunningOldInstance returns the old container that keeps serving a slot until its replacement is healthy. It returns nil if no
// such container is running, or if the job no longer needs the task.
func (w *World) RunningOldInstance(job *record.Job, key record.SlotKey) *record.OldInstance {
	task := w.AssignmentOf(key)
	if task == nil {
		return nil
	}

	oldInstance := task.OldInstance
	if oldInstance == nil || oldInstance.StartedAt.IsZero() {
		return nil
	}
	if !w.WantsSlot(job, key.Slot) {
		return nil
	}

	node := w.Node(oldInstance.Node)
	if node.PresenceAt(w.Now, job.FailoverAfter()) == Gone {
		return nil
	}
	if node.IsEvacuating() && w.DrainTimedOut(node) {
		return nil // the node has stopped the instance, but cannot write the slot's record
	}
	return oldInstance
}
