package reconcile_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/runtime"
)

func TestReconcileTimeLimit(t *testing.T) {
	for _, test := range []struct {
		ran  time.Duration
		want string
	}{
		{59 * time.Second, ""},
		{time.Minute, "report web.0@1 stopping: exceeded its time limit of 1m0s"},
	} {
		w := newLocalWorld()
		w.job.Spec.Type, w.job.Spec.TimeLimit = api.BatchJob, api.Duration(time.Minute)
		w.running(1, "c1")
		w.held("c1", 1, runtime.Running)
		w.Containers[0].StartedAt = w.Now.Add(-test.ran)
		w.Slots[w.job.Slot(0)].StartedAt = w.Now.Add(-test.ran)
		got := ""
		for _, a := range reconcile.Reconcile(&w.State) {
			got += say(a)
		}
		if got != test.want {
			t.Errorf("after %s: got %q, want %q", test.ran, got, test.want)
		}
	}
}
