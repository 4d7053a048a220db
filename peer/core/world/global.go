package world

import (
	"iter"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A global job has one task on each node that may run it. The slot of such a task belongs to its node,
// see [api.NodeIndex], and only that node takes it. So there is nothing to do when a node joins, dies,
// drains or gets other labels: the job then wants other slots than before, and a slot that is wanted
// and not served is auctioned like any other. The price is that a task is not updated as long as the link
// between the job's coordinator and its node is broken, even if both are alive.

// Wants reports whether slot i of j should be running or complete now. Of a global job, that depends
// on the node of the slot.
func (w *World) Wants(j *record.Job, i int) bool {
	if !j.Wants(i) || !j.Lifecycle().Global {
		return j.Wants(i)
	}
	n := w.nodeOf(i)
	return n != nil && w.WantsOn(j, n, false)
}

// Wanted yields the slots that j wants now, in order.
func (w *World) Wanted(j *record.Job) iter.Seq[int] {
	return func(yield func(int) bool) {
		if !j.Lifecycle().Global {
			for i := 0; j.Wants(i) && yield(i); i++ {
			}
			return
		}
		for _, i := range w.indexes() {
			if w.Wants(j, i) && !yield(i) {
				return
			}
		}
	}
}

// WantsOn reports whether the global job j wants a task on n. Runs means that one runs there, whatever
// its record says. A node that does not take new tasks, or cannot run them, keeps the one that it has.
// If a task has failed, its node tries again, and users are told if it cannot.
func (w *World) WantsOn(j *record.Job, n *Node, runs bool) bool {
	if n.At(w.Now, j.FailoverAfter()) == Gone || n.Moving() || w.Misfit(j, n) != nil {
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
	case a != nil && a.Declined && a.Hash == j.Hash && w.Now.Sub(a.FinishedAt).Abs() < AbsentFor:
		return false // the image does not exist for it
	}
	return !n.Cordoned() && n.CanRead(j.Format) && slices.Contains(n.Drivers, j.Spec.Driver)
}

// indexes returns the slots that the global jobs have on the known nodes, in order.
func (w *World) indexes() []int {
	if w.owners == nil {
		w.owners = make(map[int]api.NodeID, len(w.Nodes))
		for id := range w.Nodes {
			if i := api.NodeIndex(id); i >= 0 {
				w.owners[i], w.order = id, append(w.order, i)
			}
		}
		slices.Sort(w.order)
	}
	return w.order
}

// nodeOf returns the node of a slot of global jobs, or nil if it is not known.
func (w *World) nodeOf(i int) *Node {
	w.indexes()
	return w.Nodes[w.owners[i]]
}
