package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Stats has a container, a plain process and a node that is away. Each call is in f.calls, and adds to the container's use of CPUs.
func (f *fake) Stats(_ context.Context, which api.StatsFilter) (api.Stats, error) {
	f.did("stats %v", which)
	return api.Stats{
		Tasks: []api.TaskStats{{
			Task: "web.0", Attempt: "web.0@2", Job: "web", NodeName: "n1", ContainerID: strings.Repeat("4f", 32), CPUSeconds: 81.2,
			CPUPercent: 120.5 + float64(len(f.calls)), Memory: 48 << 20, MemoryLimit: 256 << 20,
			Reserved: api.Resources{CPUs: 250, Memory: 64 << 20},
			Network:  &api.NetIO{Received: 18200, Sent: 940300000}, Disk: &api.BlockIO{Read: 4096}, PIDs: 5,
		}, {
			Task: "work.0", Attempt: "work.0@1", Job: "work", NodeName: "n2", ContainerID: "work.7.0.1",
			Memory: 1 << 20, MemoryLimit: 8 << 30, PIDs: 1,
		}},
		Missing: []api.MissingStats{{NodeName: "n3", Reason: "node n3 is away"}},
	}, f.err
}

func TestStatsOutput(t *testing.T) {
	var got strings.Builder
	for _, line := range []string{
		"stats", "stats -o wide", "stats -o csv", "stats -o json", "stats -q", "stats --format {{.Task}}={{.MemoryPercent}}", "stats -w",
		"stats -w --no-stream", "stats Web",
	} {
		got.WriteString(inTime(t, &fake{}, setup{args: strings.Fields(line), interrupt: 1500 * time.Millisecond}).transcript())
	}
	checkGolden(t, "stats", got.String())
}

func TestStatsOnATerminal(t *testing.T) {
	for line, want := range map[string]struct{ screens, warnings int }{
		"stats": {3, 3}, "stats --no-stream": {0, 1}, "stats -o json": {0, 1}, "stats -w -o csv": {0, 1},
	} {
		got := inTime(t, &fake{}, setup{args: strings.Fields(line), terminal: true, interrupt: 2500 * time.Millisecond})
		if strings.Count(got.out, "\x1b[2J") != want.screens || strings.Count(got.err, "node n3 is away") != want.warnings {
			t.Errorf("got\n%swant %+v", got.transcript(), want)
		}
	}
}

func TestStatsSelects(t *testing.T) {
	got := orch(&fake{}, "stats", "web", "db.0", "-f", "node=n1", "-f", "node=n2")
	if want := "stats {[web db.0]  n1}, stats {[web db.0]  n2}"; got.calls != want {
		t.Errorf("got the calls %q, want %q", got.calls, want)
	}
}

func TestStatsOfAnOlderNode(t *testing.T) {
	got := orch(&fake{err: api.Errorf(api.NotFound, `there is nothing at "/v1/stats"`)}, "stats")
	if got.code == 0 || !strings.Contains(got.err, "runs an older orch") {
		t.Errorf("got\n%swant an error that says that the node is older", got.transcript())
	}
}
