package reconcile_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// TestReconcileEnds has the program of a service end, under several restart policies.
func TestReconcileEnds(t *testing.T) {
	ends := func(policy string, code int) func(*localWorld) {
		return func(w *localWorld) {
			w.job.Spec.Restart.Policy = policy
			w.running(2, "c2")
			h := w.held("c2", 2, runtime.Exited)
			h.ExitCode, h.FinishedAt = code, w.Now
		}
	}
	// and has something else happen before.
	and := func(change func(*localWorld), more func(*localWorld)) func(*localWorld) {
		return func(w *localWorld) { change(w); more(w) }
	}
	interrupted := func(w *localWorld) { w.Containers[0].Interrupted = true }
	asked := func(w *localWorld) { w.StopRequested = map[string]time.Time{"c2": w.Now.Add(-time.Second)} }
	back := func(w *localWorld) {
		w.job.Rollback = &record.Rollback{From: 3}
		a := w.Slots[w.job.Slot(0)]
		a.Restarts, a.ReplacedHash = 3, a.Hash
	}
	const again = ", restarting in 1s (1 of 3) [c2]"
	runLocal(t, []localTest{
		{"always, and well", ends("always", 0), []string{"report web.0@2 starting: exited with code 0" + again}},
		{"on-failure, and well", ends("on-failure", 0), []string{"report web.0@2 stopped: exited with code 0 [c2] (over)"}},
		{"on-failure, and badly", ends("on-failure", 1), []string{"report web.0@2 starting: exited with code 1" + again}},
		{"on-failure, and its machine restarts", and(ends("on-failure", 0), interrupted), []string{"start web.0@2 (restarts 1)"}},
		{"on-failure, and it was told to end", and(ends("on-failure", 0), asked),
			[]string{"report web.0@2 starting: exited with code 0" + again}},
		{"on-failure, while it is restarted",
			and(ends("on-failure", 0), func(w *localWorld) { w.Slots[w.job.Slot(0)].State = api.Starting }),
			[]string{"report web.0@2 starting: exited with code 0" + again}},
		{"never, and well", ends("no", 0), []string{"report web.0@2 stopped: exited with code 0 [c2] (over)"}},
		{"never, and badly", ends("no", 1), []string{"report web.0@2 failed: exited with code 1 [c2] (failed) (over)"}},
		{"never, and its machine restarts", and(ends("no", 137), interrupted), []string{"start web.0@2 (restarts 1)"}},
		{"never, and it never started", and(ends("no", 1), func(w *localWorld) { w.Containers[0].StartedAt = time.Time{} }),
			[]string{"report web.0@2 failed: the container never started [c2] (failed)"}},
		{"never, and it is not healthy any more", func(w *localWorld) {
			w.job.Spec.Restart.Policy = "no"
			a, h := w.running(2, "c2"), w.held("c2", 2, runtime.Running)
			a.Health, a.HealthyAt, h.Health = runtime.Unhealthy, w.Now, runtime.Unhealthy
		}, nil},
		{"after an update that failed", and(ends("always", 1), back),
			[]string{"report web.0@2 failed: exited with code 1; version 3 also failed, " +
				"so the task stays down until you update the job or run: orch restart web [c2] (failed) (over)"}},
		{"at once after an update that failed",
			and(ends("always", 1), func(w *localWorld) { back(w); w.Slots[w.job.Slot(0)].State = api.Starting }),
			[]string{"report web.0@2 failed: exited with code 1; version 3 also failed, " +
				"so the task stays down until you update the job or run: orch restart web [c2] (failed) (over)"}},
		{"long after an update that failed", and(ends("always", 1), func(w *localWorld) { back(w); w.Slots[w.job.Slot(0)].ReplacedHash = "" }),
			[]string{"report web.0@2 failed: exited with code 1 [c2] (failed)"}},
	})
}
