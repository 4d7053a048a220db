package docker_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// TestStoppedOnAFullDisk stops a task on an engine that cannot save the new state, and so keeps listing the container as running. The
// task's volume must still be free to move to another node, or to be removed.
func TestStoppedOnAFullDisk(t *testing.T) {
	t.Parallel()
	r, engine := secondRig(t, dockertest.SecondConfig{Disk: 64 << 20})
	const made = 7
	volume := api.Volume{Type: "volume", Source: "data", Target: "/data"}
	_, err := r.MakeVolume(t.Context(), volume, made)
	testkit.Must(t, err)
	spec := r.spec("db", "sleep")
	spec.Access.Volumes = []api.Volume{volume}
	db := r.start(t, spec)

	writers := func() int {
		t.Helper()
		ids, err := r.WritersOf(t.Context(), []string{volume.Source})
		testkit.Must(t, err)
		return len(ids)
	}
	if got := writers(); got != 1 {
		t.Errorf("while the task runs: got %d writers, want 1", got)
	}

	engine.FillDisk(0)
	r.stop(t, db.ID)

	if got := writers(); got != 0 {
		t.Errorf("after the stop: got %d writers, want 0", got)
	}
	if err := r.RemoveVolume(t.Context(), volume.Source, made); err != nil {
		t.Errorf("RemoveVolume: got %v, want no error", err)
	}
}

// TestStartedOnAFullDisk has an engine that ran out of disk space during a start, and so keeps listing the container as created.
func TestStartedOnAFullDisk(t *testing.T) {
	for _, want := range []runtime.State{runtime.Created, runtime.Running, runtime.Exited} {
		f := newFake(t)
		f.handle("GET /containers/json", http.StatusOK, "["+listed(fakeID, node, "created")+"]")
		f.handle("GET /containers/"+fakeID+"/json", http.StatusOK, fmt.Sprintf(`{"Id":%q,"State":{"Status":%q},"Config":{}}`, fakeID, want))

		if got, _ := drivertest.Find(t, f.driver(t), fakeID); got.State != want {
			t.Errorf("got the state %q, want %q as the inspection says", got.State, want)
		}
	}
}
