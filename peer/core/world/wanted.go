package world

import (
	"iter"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// WantsSlot reports whether the job should have a task with the given slot number. A global job has one slot number per
// node, so the answer depends on that node.
func (w *World) WantsSlot(job *record.Job, slot int) bool {
	if !job.WantsSlot(slot) {
		return false
	}
	if !job.Lifecycle().Global {
		return true
	}

	const knownToRun = false // rely on the slot's assignment
	node := w.nodeOfGlobalSlot(slot)
	return node != nil && w.WantsTaskOn(job, node, knownToRun)
}

// DesiredSlots yields the slot number of each task that the job should have now, in ascending order. Completed batch tasks
// are included.
func (w *World) DesiredSlots(job *record.Job) iter.Seq[int] {
	return func(yield func(int) bool) {
		if !job.Lifecycle().Global {
			for slot := 0; job.WantsSlot(slot); slot++ {
				if !yield(slot) {
					return
				}
			}
			return
		}

		// A global job has one possible slot per node.
		for _, slot := range w.globalSlots() {
			if !w.WantsSlot(job, slot) {
				continue
			}
			if !yield(slot) {
				return
			}
		}
	}
}

// WantsTaskOn reports whether a global job, which runs one task per node, should have a task on this node. Pass isRunning
// as true if the task is known to be running there, even if its record says otherwise.
func (w *World) WantsTaskOn(job *record.Job, node *Node, isRunning bool) bool {
	slot := api.NodeIndex(node.ID)
	version := job.VersionForSlot(slot)
	if node.PresenceAt(w.Now, version.FailoverAfter()) == Gone {
		return false
	}
	if !w.MeetsConstraints(node, version) {
		return false
	}

	// Global tasks leave last, because the other tasks may depend on them, as on a log shipper or a proxy.
	if node.IsEvacuating() && !w.HasReplicatedTasks(node.ID) {
		return false
	}

	// A node keeps an existing task, even if it would not get a new one.
	task := w.AssignmentOf(version.Slot(slot))
	if isRunning || isLiveOrStopping(task) {
		return true
	}
	return wantsNewTaskOn(w, version, node, task)
}

// HasReplicatedTasks reports whether the table shows a task or an old instance on the node whose job is not global.
func (w *World) HasReplicatedTasks(id api.NodeID) bool {
	if occupied, known := w.occupied[id]; known || w.Index == nil {
		return occupied
	}
	if w.occupied == nil {
		w.occupied = map[api.NodeID]bool{}
	}

	for _, name := range w.Index.JobsOn(id) {
		job := w.Index.Job(name)
		if job == nil || job.Removed || job.Lifecycle().Global {
			continue
		}
		for key, task := range w.Index.Slots.Get(name) {
			if key.Incarnation != job.Incarnation() {
				continue
			}

			old := w.RunningOldInstance(job, key)
			hasOldInstance := old != nil && old.Node == id
			hasTask := task.Owner() == id && isLiveOrStopping(task)
			if hasTask || hasOldInstance {
				w.occupied[id] = true
				return true
			}
		}
	}

	w.occupied[id] = false
	return false
}

// isLiveOrStopping reports whether the attempt's task is live or still stopping. The attempt may be nil.
func isLiveOrStopping(task *record.Assignment) bool {
	if task == nil {
		return false
	}
	return task.State.Live() || task.State == api.Stopping
}

// wantsNewTaskOn reports whether a global job should start a task on a node that has none. last is the job's previous
// task on that node, or nil.
func wantsNewTaskOn(w *World, job *record.Job, node *Node, last *record.Assignment) bool {
	if !node.MayCoordinate() {
		return false // the node is starting or unreachable
	}

	if last != nil {
		// A failed task is still wanted, so that its node retries and users are told if that fails. The exception
		// is a task that was placed before its image's platforms were known, and has never worked.
		if last.State == api.Failed {
			return last.ReplacedHash != "" || WhyWrongPlatform(node, &job.Spec, w.PlatformsOf(&job.Spec)) == nil
		}

		// A node declines the task if the image does not exist for its platform.
		imageAbsent := last.Declined && last.IsUpToDate(job)
		if imageAbsent && w.Now.Sub(last.FinishedAt).Abs() < MissingImageRetryDelay {
			return false
		}
	}

	// A node that lacks a permission keeps its slot, so that the waiting task tells users what to allow.
	return !node.Cordoned() && !node.IsEvacuating() && w.CanRun(node, job, NeedsPermissions)
}

// MissingImageRetryDelay is how long a node takes no tasks whose image does not exist for its platform. Then it tries again, since the
// image may have been published for more platforms.
const MissingImageRetryDelay = time.Hour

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
	return w.WantsSlot(job, key.Slot) && condition != Done && condition != WillNotRun
}

// IsDown reports whether the job is a service with no running or starting task.
func (w *World) IsDown(job *record.Job) bool {
	if job.Lifecycle().Batch {
		return false
	}

	for slot := range w.DesiredSlots(job) {
		key := job.Slot(slot)
		if w.Condition(job, key) == Served {
			return false
		}
		if w.RunningOldInstance(job, key) != nil {
			return false // the old instance is still running
		}
	}
	return true
}

// AwaitsNode reports whether the slot is ready to be placed: no instance serves it, nodes out of reach cannot have placed it, and it is
// not backing off after a failure.
func (w *World) AwaitsNode(job *record.Job, key record.SlotKey) bool {
	if w.Condition(job, key) != Unserved || w.RunningOldInstance(job, key) != nil {
		return false
	}
	return w.WhyNoTakeover(job, key) == nil && !w.IsInBackoff(job, key)
}

// IsInBackoff reports whether the job's current version has failed in the slot, and it is too early to retry.
func (w *World) IsInBackoff(job *record.Job, key record.SlotKey) bool {
	task := w.AssignmentOf(key)
	if task == nil || task.State != api.Failed {
		return false
	}
	if !task.IsUpToDate(job) || w.ReturnHolder(job, task) != nil {
		return false
	}

	const meanJitter = 0.5
	sinceFailure := w.Now.Sub(w.SlotChangedAt(key))
	return sinceFailure < bidding.Backoff(task.Failures, meanJitter)
}

// AppendAwaitingNode appends the numbers of the job's slots that are ready to be placed, in ascending order. It stops
// when the slice's length reaches the limit.
func (w *World) AppendAwaitingNode(slots []int, job *record.Job, limit int) []int {
	for slot := range w.DesiredSlots(job) {
		if len(slots) >= limit {
			break
		}
		if w.AwaitsNode(job, job.Slot(slot)) {
			slots = append(slots, slot)
		}
	}
	return slots
}
