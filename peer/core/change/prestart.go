package change

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// checkPreStart refuses to start a stopped job or a batch job while one of its pre_start steps may still be running, because both could
// write to the same data. The CLI waits for the step, so this check is for clients that do not. The job may be nil.
func (e *Editor) checkPreStart(j *record.Job, now time.Time) error {
	if j == nil || j.Removed || !j.Stopped && !j.Lifecycle().Batch {
		return nil
	}

	for name, step := range e.Index.Jobs {
		isStep := step.Spec.Labels[api.LabelPreStartOf] == j.Spec.Name && step.Spec.Project() == j.Spec.Project()

		// An attended step only fetches an image, so it is harmless.
		if isStep && !step.Removed && !step.Spec.Attended && mayRun(e.World(now), step) {
			return api.Errorf(api.VolumeInUse, "job %s cannot start while its pre_start step %s is running", j.Spec.Name, name).
				WithHint(reason.TryAwaitStep, j.Spec.Name, name)
		}
	}
	return nil
}

// mayRun reports whether any task of a pre_start step is running or has yet to run. Once the step is stopped, its pending and lost tasks
// no longer count.
func mayRun(w *world.World, step *record.Job) bool {
	for i := range step.Spec.Replicas {
		state := status.TaskState(w, step, step.Slot(i))
		givenUp := step.Stopped && (state == api.Pending || state == api.Lost)
		if !state.Final() && !givenUp {
			return true
		}
	}
	return false
}
