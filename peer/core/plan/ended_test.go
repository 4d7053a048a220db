package plan_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A task that has ended by itself starts again only in another form.
func TestPlanOfWhatHasEnded(t *testing.T) {
	for _, state := range []api.TaskState{api.Stopped, api.Failed} {
		w := newPlanWorld()
		a := w.put(w.job, 0, 2, w.owner[0], state)
		a.NoRestart = true
		w.changed[a.Key] = w.Now.Add(-time.Hour)
		if got := nodetest.Strings(w.plan()); len(got) > 0 {
			t.Errorf("%s: got %q, want that it stays so", state, got)
		}
		w.die(0)
		if got := w.Condition(w.job, a.Key); got != world.WillNotRun {
			t.Errorf("%s: once its node is dead, its condition is %d, want that it stays so", state, got)
		}
		w.job.Hash = "changed"
		if got := w.Condition(w.job, a.Key); got != world.Unserved {
			t.Errorf("%s: in a new form, its condition is %d, want that it is placed", state, got)
		}
	}
}
