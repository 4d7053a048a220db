package world

import (
	"iter"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Wants reports whether slot i of j should be running or complete now. For a global job that depends on the node to which
// the slot belongs.
func (w *World) Wants(j *record.Job, i int) bool {
	if !j.Wants(i) || !j.Lifecycle().Global {
		return j.Wants(i)
	}
	n := w.nodeOfGlobalSlot(i)
	return n != nil && w.WantsOn(j, n, false)
}

// Wanted yields the numbers of the slots that j wants now, in ascending order.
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

// WantsOn reports whether the global job j wants a task on n. The caller sets runs if it knows that one runs there,
// whatever the slot's record says. A node that takes no new tasks, or cannot run them, keeps the task that it has. If a
// task has failed, its node tries again, and users are told if it cannot.
func (w *World) WantsOn(j *record.Job, n *Node, runs bool) bool {
	j = j.ForSlot(api.NodeIndex(n.ID))
	if n.PresenceAt(w.Now, j.FailoverAfter()) == Gone || n.Moving() || w.WhyMisfit(j, n) != nil {
		return false
	}

	a := w.Slots(j.Slot(api.NodeIndex(n.ID)))
	switch {
	case runs, a != nil && (a.State.Live() || a.State == api.Stopping):
		return true
	case !n.Coordinates():
		return false // it is starting, or away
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

// nodeOfGlobalSlot returns the node to which slot i of every global job belongs, or nil if that node is not known.
func (w *World) nodeOfGlobalSlot(i int) *Node {
	w.globalSlots()
	return w.Nodes[w.globalNodes[i]]
}

// IsToRun reports whether slot k of j runs or is about to, as opposed to being stopped or over.
func (w *World) IsToRun(j *record.Job, k record.SlotKey) bool {
	condition := w.Condition(j, k)
	return w.Wants(j, k.Slot) && condition != Done && condition != Spent
}

// IsDown reports whether j is a service none of whose tasks runs or starts.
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

// AwaitsNode reports whether nothing serves slot k of j, and it does not pause after a failure.
func (w *World) AwaitsNode(j *record.Job, k record.SlotKey) bool {
	if w.Condition(j, k) != Unserved || w.Earlier(j, k) != nil {
		return false
	}
	a := w.Slots(k)
	pauses := a != nil && a.State == api.Failed && a.IsCurrent(j) && w.Now.Sub(w.Changed(k)) < bidding.Backoff(a.Failures, 0.5)
	return !pauses
}

// AppendAwaitingNode appends the numbers of the slots of j that await a node, in ascending order, until there are limit.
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
