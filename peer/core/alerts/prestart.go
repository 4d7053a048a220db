package alerts

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// preStartGrace is how long a deploy may take to continue after a task has exited.
const preStartGrace = 30 * time.Second

// preStartAlerts returns an alert for each service that a deploy stopped to run a pre_start step and never restarted, for example because
// the deploy command was killed. While the service is still stopping or the step is still running, the longer updateGrace applies.
func preStartAlerts(w *world.World) (out []api.Alert) {
	lastStep := map[*record.Job]*record.Job{} // the latest step of each stopped service
	for _, step := range w.Index.Jobs {
		j := w.Index.StoppedFor(step)
		if j != nil && (lastStep[j] == nil || record.CompareAges(lastStep[j], step) < 0) {
			lastStep[j] = step
		}
	}

	for j, step := range lastStep {
		stoppedAt, stopping := lastActivity(w, j)
		ranAt, stepRunning := lastActivity(w, step)
		stepRunning = stepRunning && !step.Spec.Attended // an attended step has only fetched an image
		grace := preStartGrace
		if stopping || stepRunning {
			grace = updateGrace
		}

		if hasLasted(w, latest(stoppedAt, ranAt), grace) {
			why := reason.New(reason.StoppedForPreStart, j.Spec.Name, step.Spec.Name)
			a := newJobAlert(api.AlertTaskUnserved, j, j.UpdatedAt, why, reason.RunExplain)
			a.Command = reason.RunRedeploy
			if stepRunning { // the service must not start while the step is running
				a.Message = reason.New(reason.AwaitsPreStart, j.Spec.Name, step.Spec.Name).String()
			}
			out = append(out, a)
		}
	}
	return out
}

// lastActivity returns the last time that the job was updated or one of its tasks exited. It also reports whether any task is still active.
func lastActivity(w *world.World, j *record.Job) (at time.Time, active bool) {
	at = j.UpdatedAt
	for k, a := range w.Index.Slots[j.Spec.Name] {
		if k.Incarnation == j.Incarnation() {
			at = latest(at, a.FinishedAt)
			active = active || !a.State.Final()
		}
	}
	return at, active
}
