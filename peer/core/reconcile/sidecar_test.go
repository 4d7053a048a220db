package reconcile_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

func TestSidecarLeavesOnlyAStoppingServer(t *testing.T) {
	instance := func(id string, epoch uint64, stopping bool) action.Container {
		labels := runtime.Labels{Job: "app", Epoch: epoch}
		return action.Container{ID: id, State: runtime.Running, Labels: labels, Stopping: stopping}
	}
	both := []action.Container{instance("old", 1, true), instance("new", 2, false)}
	site := api.Job{Name: "app", Domains: []api.Domain{{Name: "app.test"}}}

	var sidecar api.Job
	sidecar.NetworkMode = "job:app"

	for _, tt := range []struct {
		name       string
		owner      api.Job
		containers []action.Container
		want       string
	}{
		{"a worker", api.Job{Name: "app"}, both, "old"},
		{"a site", site, both, "new"},
		{"a server with a port", api.Job{Name: "app", Ports: []api.Port{{Target: 80}}}, both, "new"},
		{"a site without a new instance", site, both[:1], "old"},
	} {
		jobs := index.MapOf(map[string]*record.Job{"app": {Spec: tt.owner}})
		_, got := reconcile.NetworkOwners(&sidecar, 0, jobs, tt.containers)
		if len(got) == 0 || got[0].ID != tt.want {
			t.Errorf("%s: got the owners %v, want %s first", tt.name, got, tt.want)
		}
	}
}
