package monitor_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/peertest"
)

// The metrics match what happened: each task started once, and those of a dead node once more. For
// each of these there is one repair, with its duration.
func TestClusterMetrics(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		const tasks = 8
		c.Run(30*time.Second, peertest.Service("web", tasks))
		wants := func(name, value string, want float64, nodes ...*peertest.Node) {
			t.Helper()
			if got, _ := c.Measured(name, value, nodes...); got != want {
				t.Errorf("%s %s is %v, want %v", name, value, got, want)
			}
		}
		wants("orch_nodes_alive", "", 4, c.Nodes[0])
		wants("orch_jobs", "", 1, c.Nodes[0])
		wants("orch_tasks", "running", tasks, c.Nodes[0])
		wants("orch_tasks", "pending", 0, c.Nodes[0])
		wants("orch_task_starts_total", "process", tasks, c.Nodes...)
		wants("orch_awards_total", "accepted", tasks, c.Nodes...)
		wants("orch_auction_slots_total", "placed", tasks, c.Nodes...)
		wants("orch_capacity_cpus", "", 4*8, c.Nodes...)
		wants("orch_free_cpus", "", 4*8-tasks, c.Nodes...)
		for _, name := range []string{"orch_auction_duration_seconds",
			"orch_bids_total", "orch_sync_duration_seconds", "orch_table_records"} {
			if got, _ := c.Measured(name, "", c.Nodes...); got == 0 {
				t.Errorf("%s is 0", name)
			}
		}

		victim := c.Pick(func(n *peertest.Node) bool { return peertest.Runs("web", n) > 0 })
		had := float64(peertest.Runs("web", victim))
		c.Crash(victim)
		rest := c.Rest(victim)
		c.Settle(time.Minute, rest...)
		wants("orch_nodes_alive", "", 3, rest[0])
		wants("orch_tasks", "running", tasks, rest[0])
		repairs, took := c.Measured("orch_repair_duration_seconds", "", rest...)
		if repairs != had || took <= 0 || took > 60*had {
			t.Errorf("%v repairs took %vs in all, want %v repairs", repairs, took, had)
		}
		detected, took := c.Measured("orch_repair_detect_seconds", "", rest...)
		if detected < 1 || took < 0 || took > 60 {
			t.Errorf("%v deaths were detected in %vs, want at least one", detected, took)
		}
		victim.Start()
		c.Settle(2*time.Minute, c.Nodes...)
	})
}
