package sim

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// timerSlack is how long the work after a timer may take to show in the table.
const timerSlack = 6 * time.Second

// awaitsTimer reports whether the node has work that it delays on purpose. The cluster cannot be
// expected to be quiet before that work is done. The work is not required for settling, because it
// may be the duty of a node that stays broken.
func (a *agent) awaitsTimer() bool {
	w := a.core.World(a.now())
	for _, job := range w.Index.SortedJobs() {
		// An outdated run history is removed once a newer one can no longer be on its way.
		history := w.Index.Runs.Get(job.Spec.Name)
		if history != nil && !history.Removed && w.Index.AwaitsRunHistory(job.Spec.Name, w.Now) {
			return true
		}

		// An unknown awarder is replaced once its member record can no longer be on its way.
		if job.Awarder != nil && w.Node(job.Awarder.Node).Joined == 0 && w.AwarderRemains(job) {
			return true
		}
	}

	// A task leaves a node without its driver after a grace period. A node that has heard of the loss late may still be counting.
	for _, node := range w.Nodes {
		for _, since := range node.LostDrivers {
			if w.Now.Sub(since) < world.DriverGrace {
				return true
			}
		}
	}

	// An updated task is monitored before it counts as working.
	for _, task := range w.Index.LocalSlots {
		if task.Owner() == a.id && task.State == api.Running && task.ReplacedHash != "" {
			return true
		}
	}
	return false
}
