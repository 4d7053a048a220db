package reconcile_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// TestReconcileHealth tests what a node does about the health of its own tasks.
func TestReconcileHealth(t *testing.T) {
	// runs has the task run with that health in the record, and that one by its last check.
	runs := func(w *localWorld, recorded, checked runtime.Health) (*record.Assignment, *action.Container) {
		a, h := w.running(2, "c2"), w.held("c2", 2, runtime.Running)
		a.Health, h.Health = recorded, checked
		a.HealthyAt = w.Now.Add(-30 * time.Second)
		if recorded == runtime.Unhealthy {
			a.HealthReport = "GET :80/: 503"
		}
		return a, h
	}
	// stopped has the task end with that code after it was told to, since it was unhealthy.
	stopped := func(w *localWorld, code int) *record.Assignment {
		a, _ := runs(w, runtime.Unhealthy, "")
		h := &w.Containers[0]
		h.State, h.ExitCode, h.FinishedAt, h.Labels.Boot = runtime.Exited, code, w.Now, w.Boot
		w.StopRequested = map[string]time.Time{"c2": w.Now.Add(-time.Second)}
		return a
	}
	// late has a task in a new form run for longer than its start timeout. No check has passed.
	late := func(w *localWorld) {
		a, h := runs(w, runtime.Unhealthy, runtime.Unhealthy)
		a.ReplacedHash, a.HealthyAt, a.StartedAt = "old", time.Time{}, w.Now.Add(-6*time.Minute)
		h.StartedAt = a.StartedAt
	}
	runLocal(t, []localTest{
		{"the checks begin", func(w *localWorld) { runs(w, "", runtime.HealthStarting) }, []string{"report web.0@2 running [c2]"}},
		{"starting, as the record says", func(w *localWorld) { runs(w, runtime.HealthStarting, runtime.HealthStarting) }, nil},
		{"healthy", func(w *localWorld) { runs(w, runtime.HealthStarting, runtime.Healthy) }, []string{"report web.0@2 running [c2]"}},
		{"a check fails, and the task is still healthy", func(w *localWorld) {
			_, h := runs(w, runtime.Healthy, runtime.Healthy)
			h.HealthReport = "GET :80/: 503"
		}, nil},
		{"the checks begin anew after those of a healthy task", func(w *localWorld) {
			runs(w, runtime.Healthy, runtime.HealthStarting)
		}, nil},
		{"the checks begin anew after those of an unhealthy task", func(w *localWorld) {
			runs(w, runtime.Unhealthy, runtime.HealthStarting)
		}, nil},
		{"the engine did not say how a healthy task is", func(w *localWorld) { runs(w, runtime.Healthy, "") }, nil},
		{"the node cannot check it", func(w *localWorld) {
			_, h := runs(w, "", "")
			h.HealthReport = "out of reach"
		}, []string{"report web.0@2 running [c2]"}},
		{"the node cannot check it, as the record says", func(w *localWorld) {
			a, h := runs(w, "", "")
			a.HealthReport, h.HealthReport = "out of reach", "out of reach"
		}, nil},
		{"unhealthy: the record comes first", func(w *localWorld) {
			runs(w, runtime.Healthy, runtime.Unhealthy)
		}, []string{"report web.0@2 running [c2]"}},
		{"unhealthy, as the record says", func(w *localWorld) { runs(w, runtime.Unhealthy, runtime.Unhealthy) },
			[]string{"stop web.0@2: unhealthy: GET :80/: 503 [c2] (grace 4s)"}},
		{"unhealthy, and it never was healthy", func(w *localWorld) {
			a, _ := runs(w, runtime.Unhealthy, runtime.Unhealthy)
			a.HealthyAt = time.Time{}
		}, nil},
		{"a task in a new form is not healthy in time", func(w *localWorld) { late(w) },
			[]string{"report web.0@2 failed: not healthy within its start timeout: GET :80/: 503 [c2] (failed)"}},
		{"a task in a new form still has time", func(w *localWorld) { w.job.Spec.StartTimeout *= 2; late(w) }, nil},
		{"a task in a new form changes its data", func(w *localWorld) {
			w.job.Spec.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/data"}}
			late(w)
		}, nil},
		{"unhealthy, and its engine does not answer", func(w *localWorld) {
			runs(w, runtime.Healthy, runtime.Unhealthy)
			w.unlisted()
		}, nil},
		{"unhealthy, and paused", func(w *localWorld) {
			a, h := runs(w, runtime.Unhealthy, runtime.Unhealthy)
			a.SetReason(reason.New(reason.Paused))
			h.Reason = runtime.Paused
		}, nil},

		{"stopped: the restart comes after a second", func(w *localWorld) { stopped(w, 143) },
			[]string{"report web.0@2 starting: unhealthy: GET :80/: 503, restarting in 1s (1 of 3) [c2]"}},
		{"stopped: code 0 is no success", func(w *localWorld) { stopped(w, 0); w.job.Spec.Restart.Policy = "on-failure" },
			[]string{"report web.0@2 starting: unhealthy: GET :80/: 503, restarting in 1s (1 of 3) [c2]"}},
		{"stopped: no restarts are left", func(w *localWorld) { stopped(w, 0).Restarts = 3 },
			[]string{"report web.0@2 failed: unhealthy: GET :80/: 503 [c2] (failed)"}},
		{"stopped: the policy is never to restart", func(w *localWorld) { stopped(w, 0); w.job.Spec.Restart.Policy = "no" },
			[]string{"report web.0@2 failed: unhealthy: GET :80/: 503 [c2] (failed)"}},
		{"stopped: a batch task that obeys is not complete", func(w *localWorld) { stopped(w, 0); w.job.Spec.Type = api.BatchJob },
			[]string{"report web.0@2 failed: unhealthy: GET :80/: 503 [c2] (failed)"}},
		{"a batch task was complete before it was told to stop", func(w *localWorld) {
			stopped(w, 0)
			w.job.Spec.Type, w.StopRequested = api.BatchJob, nil
		}, []string{"report web.0@2 complete: exited with code 0 [c2]"}},
		{"an earlier run of the agent may have told it to stop", func(w *localWorld) {
			stopped(w, 0)
			w.job.Spec.Type, w.StopRequested, w.Containers[0].Labels.Boot = api.BatchJob, nil, "old"
		}, []string{"report web.0@2 failed: unhealthy: GET :80/: 503 [c2] (failed)"}},
		{"it ran for long and worked for a moment: earlier restarts count", func(w *localWorld) {
			a := stopped(w, 143)
			a.Restarts, a.StartedAt = 3, w.Now.Add(-2*record.SteadyAfter)
		}, []string{"report web.0@2 failed: unhealthy: GET :80/: 503 [c2] (failed)"}},
		{"it worked for ten minutes: earlier restarts do not count", func(w *localWorld) {
			a := stopped(w, 143)
			a.Restarts, a.StartedAt, a.HealthyAt = 3, w.Now.Add(-2*record.SteadyAfter), w.Now.Add(-record.SteadyAfter)
		}, []string{"report web.0@2 starting: unhealthy: GET :80/: 503, restarting in 1s (1 of 3) [c2]"}},
	})
}
