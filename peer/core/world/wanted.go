package world

import (
	"iter"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Wants reports whether the job's slot with the given number should be running or complete now. For a global job, that
// depends on the node to which the slot belongs.
func (w *World) Wants(job *record.Job, slot int) bool {
	if !job.Wants(slot) {
		return false
	}
	if !job.Lifecycle().Global {
		return true
	}

	const knownToRun = false // rely on the slot's assignment
	node := w.nodeOfGlobalSlot(slot)
	return node != nil && w.WantsOn(job, node, knownToRun)
}

// Wanted yields the numbers of the job's slots that should be running or complete now, in ascending order.
func (w *World) Wanted(job *record.Job) iter.Seq[int] {
	return func(yield func(int) bool) {
		if !job.Lifecycle().Global {
			for slot := 0; job.Wants(slot); slot++ {
				if !yield(slot) {
					return
				}
			}
			return
		}

		// A global job has one possible slot per node.
		for _, slot := range w.globalSlots() {
			if !w.Wants(job, slot) {
				continue
			}
			if !yield(slot) {
				return
			}
		}
	}
}

// WantsOn reports whether a global job should have a task on the node. The caller sets isRunning if it knows that a
// task is running there, regardless of the assignment.
func (w *World) WantsOn(job *record.Job, node *Node, isRunning bool) bool {
	slot := api.NodeIndex(node.ID)
	version := job.ForSlot(slot)
	if node.PresenceAt(w.Now, version.FailoverAfter()) == Gone {
		return false
	}
	if node.IsEvacuating() || !w.MeetsConstraints(node, version) {
		return false
	}

	// A node keeps an existing task, even if it would not get a new one.
	attempt := w.AssignmentOf(version.Slot(slot))
	if isRunning || isLiveOrStopping(attempt) {
		return true
	}
	return wantsNewTaskOn(w, version, node, attempt)
}

// isLiveOrStopping reports whether the attempt's task is live or still stopping. The attempt may be nil.
func isLiveOrStopping(attempt *record.Assignment) bool {
	if attempt == nil {
		return false
	}
	return attempt.State.Live() || attempt.State == api.Stopping
}

// wantsNewTaskOn reports whether a global job should start a task on a node that has none. The last attempt may be nil.
func wantsNewTaskOn(w *World, job *record.Job, node *Node, last *record.Assignment) bool {
	if !node.Coordinates() {
		return false // the node is starting or unreachable
	}

	if last != nil {
		// A failed task is still wanted, so that its node retries and users are told if that fails.
		if last.State == api.Failed {
			return true
		}

		// A node declines the task if the image does not exist for its platform.
		imageAbsent := last.Declined && last.IsCurrent(job)
		if imageAbsent && w.Now.Sub(last.FinishedAt).Abs() < ImageAbsentFor {
			return false
		}
	}
	return !node.Cordoned() && node.CanRun(job)
}

// ImageAbsentFor is how long a node takes no tasks whose image does not exist for its platform. Then it tries again, since the
// image may have been published for more platforms.
const ImageAbsentFor = time.Hour

// globalSlots returns the slot numbers that global jobs have on the known nodes, in ascending order.
func (w *World) globalSlots() []int {
	if w.globalNodes == nil {
		indexGlobalSlots(w)
	}
	return w.globalOrder
}

// nodeOfGlobalSlot returns the node to which a slot number of a global job belongs, or nil if that node is unknown.
func (w *World) nodeOfGlobalSlot(slot int) *Node {
	if w.globalNodes == nil {
		indexGlobalSlots(w)
	}
	return w.Nodes[w.globalNodes[slot]]
}

// indexGlobalSlots fills the caches globalNodes and globalOrder.
func indexGlobalSlots(w *World) {
	w.globalNodes = make(map[int]api.NodeID, len(w.Nodes))
	for id := range w.Nodes {
		if slot := api.NodeIndex(id); slot >= 0 {
			w.globalNodes[slot] = id
			w.globalOrder = append(w.globalOrder, slot)
		}
	}
	slices.Sort(w.globalOrder)
}

// IsRunningOrDue reports whether the slot's task is running or should start, as opposed to being stopped or finished.
func (w *World) IsRunningOrDue(job *record.Job, key record.SlotKey) bool {
	condition := w.Condition(job, key)
	return w.Wants(job, key.Slot) && condition != Done && condition != Spent
}

// IsDown reports whether the job is a service with no running or starting task.
func (w *World) IsDown(job *record.Job) bool {
	if job.Lifecycle().Batch {
		return false
	}

	for slot := range w.Wanted(job) {
		key := job.Slot(slot)
		if w.Condition(job, key) == Served {
			return false
		}
		if w.Earlier(job, key) != nil {
			return false // the old instance is still running
		}
	}
	return true
}

// AwaitsNode reports whether the slot is ready to be placed: no instance serves it, and it is not backing off after a
// failure.
func (w *World) AwaitsNode(job *record.Job, key record.SlotKey) bool {
	if w.Condition(job, key) != Unserved || w.Earlier(job, key) != nil {
		return false
	}
	return !isInBackoff(w, job, key)
}

// isInBackoff reports whether the job's current version has failed in the slot, and it is too early to retry.
func isInBackoff(w *World, job *record.Job, key record.SlotKey) bool {
	attempt := w.AssignmentOf(key)
	if attempt == nil || attempt.State != api.Failed {
		return false
	}
	if !attempt.IsCurrent(job) {
		return false
	}

	const meanJitter = 0.5
	sinceFailure := w.Now.Sub(w.Changed(key))
	return sinceFailure < bidding.Backoff(attempt.Failures, meanJitter)
}

// AppendAwaitingNode appends the numbers of the job's slots that are ready to be placed, in ascending order. It stops
// when the slice's length reaches the limit.
func (w *World) AppendAwaitingNode(slots []int, job *record.Job, limit int) []int {
	for slot := range w.Wanted(job) {
		if len(slots) >= limit {
			break
		}
		if w.AwaitsNode(job, job.Slot(slot)) {
			slots = append(slots, slot)
		}
	}
	return slots
}
