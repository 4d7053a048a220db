package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// updated has the job changed. Slot 0 runs, or ran, in the new form.
func (w *planWorld) updated(state api.TaskState) *record.Assignment {
	before, old := w.job.PublicSpec(), w.job.Hash
	w.job.Spec.Command = []string{"other"}
	w.job.Hash, w.job.Previous = w.job.Spec.TemplateHash(0), before
	a := w.put(w.job, 0, 2, w.owner[0], state)
	a.ReplacedHash, a.StartedAt, a.Reason = old, w.Now.Add(-5*time.Second), "exited with code 1"
	return a
}

// While the task in the new form has yet to show that it works, no other one is replaced. If it
// fails, the coordinator goes back.
func TestPlanOfAnUpdate(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*planWorld)
		want   []string
	}{
		{"it has just started", func(w *planWorld) { w.updated(api.Running) }, nil},
		{"it has proved itself", func(w *planWorld) { w.updated(api.Running).ReplacedHash = "" }, []string{"move web[1]: the job has changed"}},
		{"it has failed", func(w *planWorld) { w.updated(api.Failed) }, []string{"roll back web"}},
		{"it has not come to run once", func(w *planWorld) { a := w.updated(api.Failed); a.StartedAt, a.Failures = time.Time{}, 1 }, nil},
		{"it has not come to run twice", func(w *planWorld) {
			a := w.updated(api.Failed)
			a.StartedAt, a.Failures = time.Time{}, 2
		}, []string{"roll back web"}},
		{"it was good before it failed", func(w *planWorld) { w.updated(api.Failed).ReplacedHash = "" }, nil},
		{"this is a rollback", func(w *planWorld) { w.updated(api.Failed); w.job.Rollback = &record.Rollback{} }, nil},
		{"the job wants no rollback", func(w *planWorld) {
			w.updated(api.Failed)
			w.job.Spec.Update.FailureAction = api.FailurePause
		}, nil},
		{"few may fail, and few have", func(w *planWorld) {
			w.updated(api.Failed).Failures = 5 // it is tried again later
			w.changed[w.job.Slot(0)] = w.Now
			w.job.Spec.Update.MaxFailureRatio = 0.4
		}, []string{"move web[1]: the job has changed"}},
		{"the update is paused", func(w *planWorld) { w.updated(api.Running).ReplacedHash = ""; w.job.Spec.Update.Paused = true }, nil},
		{"most members are away", func(w *planWorld) { w.updated(api.Failed); w.die(0); w.die(1); w.die(2) }, nil},
	} {
		w := newPlanWorld()
		tt.change(w)
		got := slices.DeleteFunc(nodetest.Strings(w.plan()), func(s string) bool {
			return s != "roll back web" && !slices.Contains(tt.want, s)
		})
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// One node that cannot start its task of a global job does not end the update of the others. Two do.
func TestPlanOfAGlobalUpdate(t *testing.T) {
	for broken, want := range []string{"move", "move", "roll back"} {
		w := newPlanWorld()
		w.job.Spec.Type, w.job.Spec.Replicas, w.job.Spec.Driver = api.GlobalJob, 1, "fake"
		before, old := w.job.PublicSpec(), w.job.Hash
		nodes := []api.NodeID{}
		for _, id := range []api.NodeID{"12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW",
			"12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN", "12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X"} {
			w.Nodes[id] = &world.Node{ID: id, Alive: true, State: world.StateReady, Member: true, Drivers: []string{"fake"}, ReadsFormat: 2}
			w.put(w.job, api.NodeIndex(id), 1, id, api.Running)
			nodes = append(nodes, id)
		}
		w.job.Spec.Command, w.job.Previous = []string{"other"}, before
		w.job.Hash = w.job.Spec.TemplateHash(0)
		for _, id := range nodes[:broken] {
			a := w.put(w.job, api.NodeIndex(id), 2, id, api.Failed)
			a.ReplacedHash, a.Failures = old, 8
			w.changed[a.Key] = w.Now // it is tried again later
		}
		w.Self = world.Ranks("web", api.FormatOne, w.Nodes)[0]
		if got := nodetest.Strings(w.plan()); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("%d nodes cannot start their tasks: got %q, want %s", broken, got, want)
		}
	}
}
