package alerts

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// preStartGrace is how long a deploy may take to go on after a task has ended.
const preStartGrace = 30 * time.Second

// aboutPreStart returns an alert for each service that a deploy has stopped for its pre_start, and has not started again, as when the
// command was killed. A step that runs counts as progress for as long as an update may stand still.
func aboutPreStart(w *world.World) (out []api.Alert) {
	last := map[*record.Job]*record.Job{} // the latest step of each stopped service
	for _, step := range w.Index.Jobs {
		j := w.Index.StoppedFor(step)
		if j != nil && (last[j] == nil || record.CompareAges(last[j], step) < 0) {
			last[j] = step
		}
	}

	for j, step := range last {
		stopped, stops := lastActivity(w, j)
		ran, runs := lastActivity(w, step)
		runs = runs && !step.Spec.Attended // that has only fetched an image
		grace := preStartGrace
		if stops || runs {
			grace = updateGrace
		}

		if hasLasted(w, latest(stopped, ran), grace) {
			why := reason.New(reason.StoppedForPreStart, j.Spec.Name, step.Spec.Name)
			a := ofJob(api.AlertTaskUnserved, j, j.UpdatedAt, why, reason.RunExplain)
			a.Command = reason.RunRedeploy
			if runs { // the service must not start beside it
				a.Message = reason.New(reason.AwaitsPreStart, j.Spec.Name, step.Spec.Name).String()
			}
			out = append(out, a)
		}
	}
	return out
}

// lastActivity returns when j was last written or one of its tasks ended, and whether one has yet to end.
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
