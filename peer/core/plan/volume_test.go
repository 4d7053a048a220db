package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// While a node is about to make a volume, no task that shares it is placed.
func TestPlanOfNewVolumes(t *testing.T) {
	for _, tt := range []struct {
		name   string
		state  api.TaskState // of slot 0
		volume string
		want   []string
	}{
		{"a shared volume", api.Accepted, "data", nil},
		{"volumes of each task", api.Accepted, "own-{{.Task.Slot}}", []string{"place web[1]: first placement"}},
		{"the first node has failed", api.Failed, "data", []string{"place web[0]: attempt @1 failed"}},
	} {
		w := newPlanWorld()
		w.job.Spec.Volumes = []api.Volume{{Type: "volume", Source: tt.volume, Target: "/data"}}
		w.Volumes = func(string) []*record.Volume { return nil }
		w.slot(0).State = tt.state
		w.changed[w.job.Slot(0)] = w.Now.Add(-time.Minute)
		delete(w.slots, w.job.Slot(1))
		delete(w.slots, w.job.Slot(2))
		if got := nodetest.Strings(w.plan()); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
