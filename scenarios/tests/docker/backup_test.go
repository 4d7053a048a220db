package docker_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerBackup reads a copy of a volume to which another task writes all the time. It waits for a copy, runs where that is, and finds
// the same after the copy was brought up to date and the agent was killed. Then nothing is left of what it has read.
func TestDockerBackup(t *testing.T) {
	idle := rig.ParallelLong(t)
	engines := map[string]*dockertest.Second{"n1": secondEngine(t, dockertest.SecondConfig{}),
		"n2": secondEngine(t, dockertest.SecondConfig{})}
	ctx, lab := rig.StartDocker(t, 2, lab.Config{Engines: map[string]string{"n1": engines["n1"].Host(), "n2": engines["n2"].Host()}})
	db := rig.Boxes(t, "db", 1, "rows", "/data/rows")
	db.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: "/data"}}
	rig.Place(ctx, t, lab, lab.Nodes()[0], db, rig.EngineTime)
	primary := rig.NodeOf(ctx, t, lab, "db.0")
	other := rig.Others(lab, primary)[0]
	types := rig.Typist(ctx, t, lab, primary)
	backup := []string{"run", "--detach", "--restart", "no", "--name", "backup", "--pull", "never", "--network", "host", "-v"}
	bad := types(2, append(backup, "pgdata@copy:/data", db.Image, "sleep")...)
	rig.Says(t, "a copy to write to", bad.Stderr, "pgdata@copy:/data:ro")
	types(0, append(backup, "pgdata@copy:/data:ro", db.Image, "cat", "/data/rows",
		"out", "later", "wait", "25s", "cat", "/data/rows", "touch", "/data/more")...)
	becomes := func(within time.Duration, state api.TaskState, why string) {
		t.Helper()
		rig.AwaitTask(ctx, t, primary, "backup.0", within, func(now api.Task) bool {
			return now.State == state && strings.Contains(now.Reason, why)
		})
	}
	becomes(rig.EngineTime, api.Pending, "orch update db --copies 1")
	types(0, "update", "db", "--copies", "1", "--copy-every", "10s")
	becomes(2*rig.EngineTime, api.Running, "")
	isOn(ctx, t, lab, "backup.0", other) // where the copy is

	engine, err := engines[other.Name].Client().VolumeInspect(ctx, runtime.EngineVolume)
	must(t, err)
	views := func() []string { return testkit.Names(t, filepath.Join(filepath.Dir(engine.Mountpoint), "orch-views")) }
	must(t, lab.Kill(ctx, other))
	must(t, lab.Restart(ctx, other))
	if got := len(views()); got != 1 {
		t.Errorf("%d views, want that of the task that runs", got)
	}
	idle()
	becomes(2*rig.EngineTime, api.Failed, "code 2")
	out, err := lab.Orch(ctx, "logs", "--raw", "-n", "all", "backup.0", "--api", primary.APIAddr())
	must(t, err)
	read, fault := "", "" // an engine does not keep the order of the two streams
	for line := range strings.Lines(out.Stdout + out.Stderr) {
		if strings.HasPrefix(line, "tiny: ") {
			fault = line
		} else {
			read += line
		}
	}
	if first, again, _ := strings.Cut(read, "later\n"); strings.Count(first, "\n") < 2 ||
		first != again || !strings.Contains(fault, "read-only file system") {
		t.Errorf("it has read %d bytes, and %d later; then it tried to write: %s", len(first), len(again), fault)
	}
	rig.Eventually(ctx, t, "no view", rig.Patience, func(context.Context) error {
		if left := views(); len(left) > 0 {
			return fmt.Errorf("there is still %s", left[0])
		}
		return nil
	})
	types(0, "rm", "--volumes", "backup")
	rig.Says(t, "the list", types(0, "volume", "ls").Stdout, "pgdata", "copy, ")
}
