package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// updated has the job changed. Slot 0 runs, or ran, in the new form.
func (w *planWorld) updated(state api.TaskState) *record.Assignment {
	before, old := w.job.AsRead(), w.job.Hash
	w.job.Spec.Command = []string{"other"}
	w.job.Hash, w.job.Previous = w.job.Spec.TemplateHash(0), before
	a := w.put(w.job, 0, 2, w.owner[0], state)
	a.Replaces, a.StartedAt, a.Reason = old, w.Now.Add(-5*time.Second), "exited with code 1"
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
		{"it has proved itself", func(w *planWorld) { w.updated(api.Running).Replaces = "" }, []string{"move web[1]: the job has changed"}},
		{"it has failed", func(w *planWorld) { w.updated(api.Failed) }, []string{"roll back web"}},
		{"it has not come to run once", func(w *planWorld) { a := w.updated(api.Failed); a.StartedAt, a.Failures = time.Time{}, 1 }, nil},
		{"it has not come to run twice", func(w *planWorld) { a := w.updated(api.Failed); a.StartedAt, a.Failures = time.Time{}, 2 }, []string{"roll back web"}},
		{"it was good before it failed", func(w *planWorld) { w.updated(api.Failed).Replaces = "" }, nil},
		{"this is a rollback", func(w *planWorld) { w.updated(api.Failed); w.job.Rollback = &record.Rollback{} }, nil},
		{"the job wants no rollback", func(w *planWorld) { w.updated(api.Failed); w.job.Spec.Update.FailureAction = api.FailurePause }, nil},
		{"few may fail, and few have", func(w *planWorld) {
			w.updated(api.Failed).Failures = 5 // it is tried again later
			w.changed[w.job.Slot(0)] = w.Now
			w.job.Spec.Update.MaxFailureRatio = 0.4
		}, []string{"move web[1]: the job has changed"}},
		{"the update is paused", func(w *planWorld) { w.updated(api.Running).Replaces = ""; w.job.Spec.Update.Paused = true }, nil},
		{"most members are away", func(w *planWorld) { w.updated(api.Failed); w.die(0); w.die(1); w.die(2) }, nil},
	} {
		w := newPlanWorld()
		tt.change(w)
		got := slices.DeleteFunc(words(w.plan()), func(s string) bool { return s != "roll back web" && !slices.Contains(tt.want, s) })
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
		before, old := w.job.AsRead(), w.job.Hash
		nodes := []api.NodeID{}
		for _, id := range []api.NodeID{"12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW", "12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN", "12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X"} {
			w.Nodes[id] = &world.Node{ID: id, Alive: true, State: world.StateReady, Member: true, Drivers: []string{"fake"}, Reads: 2}
			w.put(w.job, api.NodeIndex(id), 1, id, api.Running)
			nodes = append(nodes, id)
		}
		w.job.Spec.Command, w.job.Previous = []string{"other"}, before
		w.job.Hash = w.job.Spec.TemplateHash(0)
		for _, id := range nodes[:broken] {
			a := w.put(w.job, api.NodeIndex(id), 2, id, api.Failed)
			a.Replaces, a.Failures = old, 8
			w.changed[a.Key] = w.Now // it is tried again later
		}
		w.Self = world.Ranks("web", api.FormatOne, w.Nodes)[0]
		if got := words(w.plan()); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("%d nodes cannot start their tasks: got %q, want %s", broken, got, want)
		}
	}
}

// An owner notes that a task in a new form works once it has run, and been healthy, for ten seconds.
func TestReconcileProven(t *testing.T) {
	runs := func(since time.Duration, health runtime.Health, healthy time.Duration) func(*localWorld) {
		return func(w *localWorld) {
			a := w.running(1, "c1")
			h := w.held("c1", 1, runtime.Running)
			a.Replaces, a.Health, a.HealthyAt = "old", health, w.Now.Add(-healthy)
			h.StartedAt, h.Health = w.Now.Add(-since), health
		}
	}
	report := []string{"report web.0@1 running [c1]"}
	runLocal(t, []localTest{
		{"for nine seconds", runs(9*time.Second, "", 0), nil},
		{"for ten seconds", runs(10*time.Second, "", 0), report},
		{"for ten seconds, but the list is a second old", func(w *localWorld) {
			runs(10*time.Second, "", 0)(w)
			w.ListAge = time.Second
		}, []string{"list again for web.0"}},
		{"healthy for a moment", runs(time.Minute, runtime.Healthy, time.Second), nil},
		{"for ten seconds, in which the clock was set back", func(w *localWorld) {
			runs(-time.Hour, "", 0)(w)
			w.changed[w.job.Slot(0)] = w.Now.Add(-10 * time.Second)
		}, report},
		{"healthy for ten seconds", runs(time.Minute, runtime.Healthy, 10*time.Second), report},
		{"not healthy yet", runs(time.Minute, runtime.HealthStarting, time.Minute), nil},
	})
}

// A job goes back to the version whose tasks last worked, whatever was changed since.
func TestWhatAJobGoesBackTo(t *testing.T) {
	command := func(words ...string) func(*api.Job) { return func(j *api.Job) { j.Command = words } }
	for _, tt := range []struct {
		name     string
		works    bool // a task of the first update has proved itself
		then     func(*core.Core) change.Change
		command  string
		replicas int
	}{
		{"nothing else has changed", false, nil, "good", 2},
		{"it was scaled", false, func(*core.Core) change.Change { return change.Scale("web", 3, api.WriteOptions{}) }, "good", 3},
		{"its update was paused", false, replacing(func(j *api.Job) { j.Update.Paused = true }), "good", 2},
		{"it got a constraint and more replicas", false, replacing(func(j *api.Job) { j.Constraints, j.Replicas = []string{"node.os==linux"}, 3 }), "good", 3},
		{"it was changed again", false, replacing(command("worse")), "good", 2},
		{"it was restarted", false, func(*core.Core) change.Change { return change.Restart("web", api.WriteOptions{}) }, "good", 2},
		{"it was changed again once it worked", true, replacing(command("worse")), "bad", 2},
	} {
		s := newSafe(t)
		do := func(ch change.Change) {
			t.Helper()
			s.now = s.now.Add(time.Second)
			r, err := write(s.Core, ch, s.now)
			if err != nil || r == nil {
				t.Fatalf("%s: %v, %v", tt.name, r, err)
			}
			s.take(r)
		}
		epoch := uint64(0)
		record := func(slot int, state api.TaskState, hash, replaces string) {
			epoch++
			a := record.Assignment{State: state, Hash: hash, Replaces: replaces, StartedAt: s.now, Key: s.Job("web").Slot(slot)}
			a.Stamp = gossip.Stamp{Major: epoch, Mid: "a", Writer: "a.b1"}
			learn(t, s.Core, s.table, &a, s.now)
		}
		do(replacing(func(j *api.Job) { j.Command, j.Replicas = []string{"good"}, 2 })(s.Core))
		good := s.Job("web").Hash
		record(0, api.Running, good, "")
		record(1, api.Running, good, "")
		do(replacing(command("bad"))(s.Core))
		if last := good; tt.works {
			good = s.Job("web").Hash
			record(1, api.Running, good, "")
			record(0, api.Running, good, last)
		} else {
			record(0, api.Running, s.Job("web").Hash, good)
		}
		if tt.then != nil {
			do(tt.then(s.Core))
		}
		record(0, api.Failed, s.Job("web").Hash, good)
		for _, a := range turn(s.Core, s.now) {
			if back, ok := a.(action.RollBack); ok {
				do(change.Of(back))
			}
		}
		j := s.Job("web")
		if placed := len(j.Spec.Constraints) > 0; placed != strings.Contains(tt.name, "constraint") {
			t.Errorf("%s: then it has the constraints %q", tt.name, j.Spec.Constraints)
		}
		if j.Spec.Command[0] != tt.command || j.Spec.Replicas != tt.replicas || j.Hash != good {
			t.Errorf("%s: it goes back to %q with %d replicas and hash %s, want %s, %d and %s", tt.name, j.Spec.Command, j.Spec.Replicas, j.Hash, tt.command, tt.replicas, good)
		}
	}
}

// replacing returns the change of the job web that edit makes.
func replacing(edit func(*api.Job)) func(*core.Core) change.Change {
	return func(c *core.Core) change.Change {
		spec := c.Job("web").Spec.Spec()
		edit(&spec)
		return change.Replace(spec, api.WriteOptions{})
	}
}
