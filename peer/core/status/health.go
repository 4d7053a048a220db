package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// CountHealth counts the running tasks of a job that have health checks, by their health.
func CountHealth(w *world.World, j *record.Job, health map[runtime.Health]int) {
	for i := range w.Wanted(j) {
		if k := j.Slot(i); TaskState(w, j, k) == api.Running {
			if a := w.Slots(k); a.Health != "" {
				health[a.Health]++
			}
		}
	}
}
