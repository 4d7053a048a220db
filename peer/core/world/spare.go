package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A silent node may have lost power, or may only be stalled. Its slots stay served, so that leases, failover, alerts and the queue never
// see the difference. But a task that can safely run twice gets a spare: its slot is moved to another node. If the silent node returns, it
// reclaims the slot, and the spare stops.

// IsSilent reports whether the node's host has stopped responding, although gossip still considers the node alive.
func (n *Node) IsSilent() bool { return !n.SilentSince.IsZero() }

// ShouldRouteAround reports whether new connections should bypass the slot's task on the given node. They should if the node has
// stopped responding and the task is stateless.
func (w *World) ShouldRouteAround(job *record.Job, key record.SlotKey, node api.NodeID) bool {
	return w.Node(node).IsSilent() && w.isStateless(job, key)
}

// NeedsSpare reports whether a second instance of a task, a spare, should start elsewhere because the task's node has
// stopped responding. If that node recovers, it takes the task back and the spare stops. The task may be nil.
func (w *World) NeedsSpare(job *record.Job, task *record.Assignment) bool {
	if task == nil {
		return false
	}

	owner := w.Node(task.Owner())
	if !owner.IsSilent() {
		return false
	}
	if !owner.SupportsSpares {
		return false // the owner's version is too old to take its slot back
	}
	if owner.Contact.RestartingBoot == owner.Boot {
		return false // the owner has announced a restart
	}

	// A record that changed after the silence began is a sign of life. Without this rule, a slot that its owner has just
	// taken back would immediately get another spare.
	if w.SlotChangedAt(task.Key).After(owner.SilentSince) {
		return false
	}
	return mayHaveSpare(w, job, task)
}

// mayHaveSpare reports whether it is safe to start a second instance of the task (a spare) while its node does not
// respond. If the node recovers, it takes the task back from the spare.
func mayHaveSpare(w *World, job *record.Job, task *record.Assignment) bool {
	// Taking the slot back from a spare resets the restart count, which would keep a failing task on its node for longer.
	restartedRecently := task.Restarts > 0 && w.Now.Sub(task.StartedAt) < time.Minute
	if restartedRecently {
		return false
	}

	// Only a healthy task can be taken back, and only then are the VOLUMEs of its image known.
	isSettled := task.Good() && task.IsUpToDate(job) && task.OldInstance == nil
	if !isSettled {
		return false
	}

	version := job.VersionForSlot(task.Key.Slot)
	if !w.mayRunTwice(version) {
		return false
	}
	if w.Bug == planted.SparesAnyTask {
		return true // simulator fault: start a spare even for a task with state
	}
	return w.isStateless(version, task.Key)
}

// mayRunTwice reports whether the job is a service that tolerates an extra instance.
func (w *World) mayRunTwice(job *record.Job) bool {
	spec := &job.Spec
	if spec.Type != api.ServiceJob {
		return false
	}

	sharesNetwork := spec.NetworkOf() != "" || len(w.Index.Sidecars[spec.Name]) > 0
	if sharesNetwork {
		return false
	}
	if spec.Replicas > 1 {
		return true
	}

	// A single task qualifies only if it serves clients. A single worker may rely on being the only one.
	return slices.ContainsFunc(spec.Domains, api.Domain.ReachesTasks) || slices.ContainsFunc(spec.Ports, api.Port.Ingress)
}

// isStateless reports whether a task can be replaced at once: it has no data, and its job does not ask to wait for the
// old container to stop.
func (w *World) isStateless(job *record.Job, key record.SlotKey) bool {
	spec := &job.Spec
	waitsForOldInstance := spec.StopFirst() || spec.Frozen() || spec.FailoverAfter > 0
	if waitsForOldInstance {
		return false
	}

	// The assignment may list anonymous volumes that have no other record yet.
	task := w.AssignmentOf(key)
	if task != nil && task.AnonymousVolumes != "" {
		return false
	}

	for _, mount := range spec.Volumes {
		if mount.Type == "copy" {
			return false
		}
	}
	return len(w.Storage(job, key)) == 0
}
