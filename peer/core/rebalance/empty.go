package rebalance

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// EmptySince returns the nodes that accept tasks but have none, each mapped to when it was first seen empty. The caller passes the previous
// result. Tasks of global jobs are ignored because every node runs them, and batch tasks because they are temporary.
func EmptySince(w *world.World, previous map[api.NodeID]time.Time) map[api.NodeID]time.Time {
	since := map[api.NodeID]time.Time{}
	for id, n := range w.Nodes {
		if n.TakesTasks() {
			since[id] = cmp.Or(previous[id], w.Now)
		}
	}

	for _, j := range w.CurrentJobs() {
		if j.Lifecycle().Global || j.Lifecycle().Batch {
			continue
		}
		for i := range w.Wanted(j) {
			if a := w.Slots(j.Slot(i)); a != nil && a.State.Live() {
				delete(since, a.Owner())
			}
		}
	}
	return since
}
