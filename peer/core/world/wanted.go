package world

import (
	"iter"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Wants reports whether the job's slot with the given number should be running or complete now. For a global job, that depends on the node
// to which the slot belongs.
func (w *World) Wants(j *record.Job, slot int) bool {
	if !j.Wants(slot) || !j.Lifecycle().Global {
		return j.Wants(slot)
	}
	n := w.nodeOfGlobalSlot(slot)
	return n != nil && w.WantsOn(j, n, false)
}

// Wanted yields the numbers of the job's slots that should be running or complete now, in ascending order.
func (w *World) Wanted(j *record.Job) iter.Seq[int] {
	return func(yield func(int) bool) {
		if !j.Lifecycle().Global {
			for i := 0; j.Wants(i) && yield(i); i++ {
			}
			return
		}
		for _, i := range w.globalSlots() {
			if w.Wants(j, i) && !yield(i) {
				return
			}
		}
	}
}

// WantsOn reports whether a global job should have a task on the node. The caller sets isRunning if it knows that a task is running there,
// regardless of the assignment.
//
// A node that is cordoned or cannot run the job gets no new task, but keeps an existing one. A failed task is still wanted, so that its
// node retries and users are told if that fails.
func (w *World) WantsOn(j *record.Job, n *Node, isRunning bool) bool {
	j = j.ForSlot(api.NodeIndex(n.ID))
	if n.PresenceAt(w.Now, j.FailoverAfter()) == Gone || n.IsEvacuating() || w.WhyConstraintUnmet(j, n) != nil {
		return false
	}

	a := w.Slots(j.Slot(api.NodeIndex(n.ID)))
	switch {
	case isRunning, a != nil && (a.State.Live() || a.State == api.Stopping):
		return true
	case !n.Coordinates():
		return false // the node is starting or unreachable
	case a != nil && a.State == api.Failed:
		return true
	case a != nil && a.Declined && a.IsCurrent(j) && w.Now.Sub(a.FinishedAt).Abs() < ImageAbsentFor:
		return false // the image does not exist for the node's platform
	}
	return !n.Cordoned() && n.CanRun(j)
}

// ImageAbsentFor is how long a node takes no tasks whose image does not exist for its platform. Then it tries again, since the
// image may have been published for more platforms.
const ImageAbsentFor = time.Hour

// globalSlots returns the slot numbers that global jobs have on the known nodes, in ascending order.
func (w *World) globalSlots() []int {
	if w.globalNodes == nil {
		w.globalNodes = make(map[int]api.NodeID, len(w.Nodes))
		for id := range w.Nodes {
			if i := api.NodeIndex(id); i >= 0 {
				w.globalNodes[i] = id
				w.globalOrder = append(w.globalOrder, i)
			}
		}
		slices.Sort(w.globalOrder)
	}
	return w.globalOrder
}

// nodeOfGlobalSlot returns the node to which a slot number of a global job belongs, or nil if that node is unknown.
func (w *World) nodeOfGlobalSlot(i int) *Node {
	w.globalSlots() // fills globalNodes
	return w.Nodes[w.globalNodes[i]]
}

// IsRunningOrDue reports whether the slot's task is running or should start, as opposed to being stopped or finished.
func (w *World) IsRunningOrDue(j *record.Job, k record.SlotKey) bool {
	condition := w.Condition(j, k)
	return w.Wants(j, k.Slot) && condition != Done && condition != Spent
}

// IsDown reports whether the job is a service with no running or starting task.
func (w *World) IsDown(j *record.Job) bool {
	if j.Lifecycle().Batch {
		return false
	}
	for i := range w.Wanted(j) {
		if k := j.Slot(i); w.Condition(j, k) == Served || w.Earlier(j, k) != nil {
			return false
		}
	}
	return true
}

// AwaitsNode reports whether the slot is ready to be placed: no instance serves it, and it is not backing off after a failure.
func (w *World) AwaitsNode(j *record.Job, k record.SlotKey) bool {
	if w.Condition(j, k) != Unserved || w.Earlier(j, k) != nil {
		return false
	}
	a := w.Slots(k)
	inBackoff := a != nil && a.State == api.Failed && a.IsCurrent(j) && w.Now.Sub(w.Changed(k)) < bidding.Backoff(a.Failures, 0.5)
	return !inBackoff
}

// AppendAwaitingNode appends the numbers of the job's slots that are ready to be placed, in ascending order. It stops when the slice's
// length reaches the limit.
func (w *World) AppendAwaitingNode(slots []int, j *record.Job, limit int) []int {
	for i := range w.Wanted(j) {
		if len(slots) >= limit {
			break
		}
		if w.AwaitsNode(j, j.Slot(i)) {
			slots = append(slots, i)
		}
	}
	return slots
}
