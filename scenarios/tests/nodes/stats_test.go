package nodes_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestStatsAndMetrics looks from another node at a process that burns CPU and holds memory, at one that crashes, and at their nodes.
func TestStatsAndMetrics(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 3, lab.Config{})
	busy, crash := rig.Sleeper("busy", 1), rig.Sleeper("crash", 1)
	busy.Command = []string{"sh", "-c", `"$0" hold 48 burn sleep; exit`, rig.TinyProgram(t)} // a child of the task
	crash.Command, crash.Restart.Attempts = []string{"false"}, 1
	rig.Place(ctx, t, l, l.Nodes()[0], rig.Sleeper("idle", 3), rig.Patience)
	rig.Place(ctx, t, l, l.Nodes()[0], busy, rig.Patience)
	owner := rig.NodeOf(ctx, t, l, "busy.0")
	from := rig.Others(l, owner)[0]
	crash.Constraints = []string{"node.hostname==" + owner.Name}
	rig.Submit(ctx, t, from, crash)

	rig.AwaitStats(ctx, t, l, from, "busy", func(s api.TaskStats) bool {
		return s.Attempt == "busy.0@1" && s.NodeName == owner.Name && s.CPUPercent > 1 && s.CPUSeconds > 0.1 &&
			s.Memory >= 48<<20 && s.Memory < 96<<20 && s.MemoryLimit > s.Memory && s.PIDs > 2 && s.Network == nil
	})
	rig.AwaitStats(ctx, t, l, from, "idle.1", func(s api.TaskStats) bool { return s.CPUPercent == 0 && s.Memory < 16<<20 && s.PIDs == 1 })
	rig.AwaitSeries(ctx, t, from, owner.Name, `orch_task_memory_bytes{.*task="busy.0"}`, 48<<20)
	rig.AwaitSeries(ctx, t, from, owner.Name, `orch_task_cpu_seconds_total{.*task="busy.0"}`, 0.1)
	rig.AwaitSeries(ctx, t, from, "cluster", `orch_job_tasks_running{job_name="idle".*}`, 3)
	rig.Remove(ctx, t, from, "busy")
	for _, series := range []string{
		`orch_job_restarts_total{job_name="crash".*}`, `orch_job_failures_total{job_name="crash".*}`, `orch_disk_size_bytes{disk="data"}`,
		`orch_tasks_measured`, `orch_ready`, `go_goroutines`,
	} {
		rig.AwaitSeries(ctx, t, from, owner.Name, series, 1)
	}
	rig.Remove(ctx, t, from, "crash")
	if own, err := owner.Raw(ctx, "/metrics"); err != nil || strings.Contains(string(own), "job_name") {
		t.Errorf("/metrics has series by job_name, or fails with %v: want it as it was", err)
	}
	for name, want := range map[string]string{"nosuch": `job "nosuch" not found`, "idle.7": "job idle has no task 7"} {
		out, err := l.Orch(ctx, "stats", "--api", from.APIAddr(), name)
		if err != nil || out.Code == 0 || !strings.Contains(out.Stderr, want) {
			t.Errorf("orch stats %s: got %+v, %v, want an error with %q", name, out, err, want)
		}
	}

	must(t, l.KillHost(ctx, owner))
	out := rig.Typist(ctx, t, l, from)(0, "stats")
	rig.Says(t, "the table", out.Stdout, "MEM USAGE / LIMIT", "idle.")
	// The wording depends on whether the failure has been detected yet.
	warning := regexp.MustCompile(`warning: (timed out waiting for |failed to get task statistics from )?node ` + owner.Name + `\b`)
	if !warning.MatchString(out.Stderr) {
		t.Errorf("got %q, want a warning that matches %s", out.Stderr, warning)
	}
	if text, err := rig.Scrape(ctx, from, owner.Name); api.CodeOf(err) != api.NodeUnreachable {
		t.Errorf("the target of the dead node: got %.80q, %v, want %s", text, err, api.NodeUnreachable)
	}
	rig.AwaitSeries(ctx, t, from, "cluster", `orch_alert{.*kind="node_away",node="`+owner.Name+`".*}`, 1)
}
