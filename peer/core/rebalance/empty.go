package rebalance

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// EmptySince returns the nodes that take tasks and have none, each with the time since which that is so. Before is the last result.
// Tasks of global jobs do not count, since every node gets them, nor do batch tasks, which come and go.
func EmptySince(w *world.World, before map[api.NodeID]time.Time) map[api.NodeID]time.Time {
	since := map[api.NodeID]time.Time{}
	for id, n := range w.Nodes {
		if n.TakesTasks() {
			since[id] = cmp.Or(before[id], w.Now)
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
