package reconcile_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

func TestReconcileOnce(t *testing.T) {
	once := func(change func(*localWorld)) func(*localWorld) {
		return func(w *localWorld) {
			w.job.Spec.Type, w.job.Spec.Restart.Policy, w.job.Awarder = api.BatchJob, "no", &record.Awarder{Node: "other"}
			change(w)
		}
	}
	ago := func(w *localWorld, d time.Duration) { w.changed[w.job.Slot(0)] = w.Now.Add(-d) }
	runLocal(t, []localTest{
		{"awarded a moment ago, and the award has not arrived", once(func(w *localWorld) { w.record(1, me, "awarded") }), nil},
		{"awarded a minute ago, and the award has not arrived",
			once(func(w *localWorld) { w.record(1, me, "awarded"); ago(w, time.Minute) }),
			[]string{"report web.0@1 stopped: the assignment did not reach the node"}},
		{"awarded, and not wanted any more", once(func(w *localWorld) { w.record(1, me, "awarded"); w.job.Stopped = true }),
			[]string{"report web.0@1 stopped: the assignment did not reach the node"}},
		{"awarded, but it runs: this node has lost its own record",
			once(func(w *localWorld) { w.record(1, me, "awarded"); w.held("c1", 1, runtime.Running) }),
			[]string{"report web.0@1 running [c1]"}},
		{"accepted", once(func(w *localWorld) { w.record(1, me, api.Accepted) }), []string{"start web.0@1 (restarts 0)"}},
		{"starting since a moment ago, and there is no container", once(func(w *localWorld) { w.record(1, me, api.Starting) }), nil},
		{"starting for a minute, and there is no container",
			once(func(w *localWorld) { w.record(1, me, api.Starting); ago(w, time.Minute) }),
			[]string{"report web.0@1 failed: its container is gone; the task may have run"}},
		{"running, and there is no container", once(func(w *localWorld) { w.running(1, "c1"); ago(w, time.Minute) }),
			[]string{"report web.0@1 failed: its container is gone; the task may have run"}},
	})
}
