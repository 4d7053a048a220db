package nodes_test

import (
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestUpdateThatCrashes updates a service to a version that ends after two seconds. All old copies
// have to go on, and the job goes back by itself.
func TestUpdateThatCrashes(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx, lab := rig.StartLab(t, 3, lab.Config{})
	idle()
	asked := lab.Nodes()[0]
	types := rig.Typist(ctx, t, lab, asked)
	types(0, "run", "--name", "web", "-n", "3", "--driver", "process", "--", "sleep", "1d")
	pids := func() (all [3]int) {
		for _, task := range rig.TasksOf(ctx, t, asked, "web") {
			all[task.Index] = task.PID
			if task.Serving != nil {
				all[task.Index] = -1
			}
		}
		return all
	}
	before := pids()

	failed := types(6, "update", "web", "--", "sh", "-c", "sleep 2; exit 3")
	rig.Says(t, "the update", failed.Stderr, "Rolled back to the previous version", "exited with code 3")
	for _, p := range before {
		if err := syscall.Kill(p, 0); err != nil {
			t.Errorf("process %d of the old version: %v", p, err)
		}
	}

	rig.Settle(ctx, t, lab, "web", 3, rig.Patience)
	if after := pids(); after != before {
		t.Errorf("then the processes are %d, want %d as before", after, before)
	}
	history := types(0, "history", "web", "-o", "wide")
	rig.Says(t, "the history", history.Stdout, "version 2 failed: web.", "exited with code 3")
	events := types(0, "events", "--since", "5m")
	rig.Says(t, "the events", events.Stdout, "web rolling back because version 2 failed")
}
