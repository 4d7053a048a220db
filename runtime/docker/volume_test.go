package docker_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// A volume can be removed although a task that has ended still has it, and not while one runs.
func TestRemoveVolumeOfEndedTask(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	const made = 7
	v := api.Volume{Type: "volume", Source: r.cluster + "-data", Target: "/data"}
	if _, err := r.MakeVolume(t.Context(), v, made); err != nil {
		t.Fatal(err)
	}
	spec := r.spec("db", "sleep")
	spec.Access.Volumes = []api.Volume{v}
	c := r.start(t, spec)
	if err := r.RemoveVolume(t.Context(), v.Source, made); err == nil {
		t.Fatal("the volume of a running task was removed")
	}
	testkit.Must(t, r.Stop(t.Context(), c.ID, time.Second))
	if err := r.RemoveVolume(t.Context(), v.Source, made); err != nil {
		t.Errorf("after the task has ended: %v", err)
	}
	if lost, err := r.LostVolumes(t.Context(), []string{v.Source}); err != nil || len(lost) != 1 {
		t.Errorf("then the engine lacks %q, %v; want the volume", lost, err)
	}
	if _, there := drivertest.Find(t, r, c.ID); there {
		t.Error("the container is still there")
	}
}
