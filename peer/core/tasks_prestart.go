package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	serviceStopWait  = time.Minute            // how long a step waits for the record of its stopped service, which may arrive after its own
	serviceStopPause = 200 * time.Millisecond // between two checks for that record
)

// checkPreStart returns an error if the task is a pre_start step that would write to the data of its running service. The task fails
// instead of waiting, because it would otherwise run whenever the service next stops.
func (f *taskFlow) checkPreStart() error {
	step := &f.job.Spec
	if !world.IsPreStartStep(step) {
		return nil
	}

	name := step.Labels[api.LabelPreStartOf]
	deadline := f.Now.Add(serviceStopWait)
	for {
		w := f.tasks.view(f.Now)
		data := policy.DataBlockingStep(w, step)
		if data == "" {
			return nil
		}

		// Once the service is known to be stopped, only its own stop timeout limits the wait.
		isOverdue := deadlineReached(deadline, f.Now) && w.Index.Job(name).ShouldRun()
		if isOverdue || !policy.MayBeStoppingFor(w, step) {
			return reason.Combine(reason.New(reason.StepBlocked, data, name), reason.New(reason.TryStopForStep, name)).Err()
		}
		if err := f.Do(effect.Pause{For: serviceStopPause}); err != nil {
			return err
		}
	}
}
