package reconcile

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

func TestMayFinish(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*State, *world.Finishing)
		want   bool
	}{
		{"busy", func(*State, *world.Finishing) {}, true},
		{"idle", func(s *State, _ *world.Finishing) { s.HasBusyConnections = func(string) bool { return false } }, false},
		{"just in time", func(s *State, _ *world.Finishing) { s.Now = s.Now.Add(FinishTime - time.Second) }, true},
		{"timed out", func(s *State, _ *world.Finishing) { s.Now = s.Now.Add(FinishTime) }, false},
		{"clock set back", func(s *State, _ *world.Finishing) { s.Now = s.Now.Add(-FinishTime) }, false},
		{"unhealthy", func(s *State, _ *world.Finishing) { s.Containers[0].Health = runtime.Unhealthy }, false},
		{"health not known yet", func(s *State, _ *world.Finishing) { s.Containers[0].Health = runtime.HealthStarting }, true},
		{"drain", func(s *State, _ *world.Finishing) { s.Evacuating = true }, false},
		{"new job version", func(s *State, _ *world.Finishing) { s.Jobs.Get("web").Stamp.Minor++ }, false},
		{"new template", func(s *State, _ *world.Finishing) { s.Jobs.Get("web").Hash = "next" }, false},
		{"capacity needed", func(_ *State, f *world.Finishing) { f.Interrupted = true }, false},
		{"told to stop", func(_ *State, f *world.Finishing) { f.Stopping = true }, false},
		{"replaced for another reason", func(_ *State, f *world.Finishing) { f.WasSpread = false }, false},
	} {
		job := &record.Job{Hash: "first"}
		container := action.Container{ID: "c1", Labels: runtime.Labels{Job: "web", TemplateHash: job.Hash}}
		state := State{
			Now:                time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC),
			Jobs:               index.MapOf(map[string]*record.Job{"web": job}),
			Containers:         []action.Container{container},
			HasBusyConnections: func(id string) bool { return id == container.ID },
		}
		finishing := world.Finishing{Since: state.Now, WasSpread: true, JobVersion: job.Version()}

		tt.change(&state, &finishing)
		if got := state.mayFinish(&state.Containers[0], finishing); got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.name, got, tt.want)
		}
	}
}
