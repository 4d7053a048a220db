package change

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// checkPreStart returns an error if j, which may be nil, is stopped or a batch job, and a step of its pre_start may still run. Both may
// write to the same data. Commands wait for the step, so this stops the clients that do not.
func (e *Editor) checkPreStart(j *record.Job, now time.Time) error {
	if j == nil || j.Removed || !j.Stopped && !j.Lifecycle().Batch {
		return nil
	}

	for name, step := range e.Index.Jobs {
		isStep := step.Spec.Labels[api.LabelPreStartOf] == j.Spec.Name && step.Spec.Project() == j.Spec.Project()
		if isStep && !step.Removed && !step.Spec.Attended && mayRun(e.World(now), step) { // an attended one only fetches an image
			return api.Errorf(api.VolumeInUse, "job %s cannot start while its pre_start step %s is running", j.Spec.Name, name).
				WithHint(reason.TryAwaitStep, j.Spec.Name, name)
		}
	}
	return nil
}

// mayRun reports whether a task of the step runs or is yet to run. Stopping a step gives up its tasks that are out of reach.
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
