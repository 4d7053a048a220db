package peer_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// Thirty nodes start at once and form one cluster. Five of them die at once, and their tasks start
// elsewhere, each once.
func TestClusterThirty(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 30}, func(t *testing.T, c *peertest.Cluster) {
		c.Submit(c.Nodes[7], peertest.Service("web", 60))
		took := c.Settle(10*time.Second, c.Nodes...)
		t.Logf("60 tasks run on 30 nodes after %v", took)
		killed, dead := c.Now(), c.Nodes[20:25]
		lost := peertest.Runs("web", dead...)
		c.Crash(dead...)
		took = c.Settle(30*time.Second, c.Rest(dead...)...)
		t.Logf("%d tasks run again %v after five nodes died", lost, took)
		c.WantStarts(killed, lost, "after five nodes died")
		c.RestartAll()
		c.Settle(time.Minute, c.Nodes...)
		c.QuietAfterMoves(10*time.Second, "after five nodes returned")
	})
}

// Fifteen nodes join while five others place and start jobs. The new nodes soon coordinate some of
// these jobs, but each task is still started only once.
func TestClusterJoinWhilePlacing(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Slow(2 * time.Second)
		begun := c.Now()
		c.Submit(c.Nodes[0], peertest.Service("web", 35))
		for range 15 {
			c.Add(peertest.EightCPUs).Start()
		}
		c.Submit(c.Nodes[1], peertest.Service("api", 30))
		for i := range 10 {
			c.Submit(c.Nodes[i%5], peertest.Batch(fmt.Sprintf("calc%d", i), 3))
		}
		c.Within(10*time.Second, "all tasks were started", c.StartsReach(begun, 95))
		c.Pass(peertest.BatchRuns)
		c.Settle(time.Minute, c.Nodes...)
		c.WantStarts(begun, 95, "while nodes joined")
	})
}

// Agents can be upgraded one after the other without moving a task. The same is true if they are
// killed, as long as they return within the job's failover_after.
func TestClusterRollingRestart(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 7}, func(t *testing.T, c *peertest.Cluster) {
		j := peertest.Service("web", 14)
		j.FailoverAfter = api.Duration(time.Minute)
		c.Submit(c.Nodes[0], j)
		c.Submit(c.Nodes[1], peertest.Service("api", 7))
		c.Settle(10*time.Second, c.Nodes...)
		before, begun := c.Placement(), c.Now()
		for _, n := range c.Nodes {
			n.Stop()
			c.Pass(10 * time.Second)
			n.Start()
			c.Settle(30*time.Second, c.Nodes...)
		}
		c.RemoveJob(c.Nodes[3], "api")
		c.Settle(10*time.Second, c.Nodes...)
		c.WantStarts(begun, 0, "while the agents restarted")
		after := c.Placement()
		for i, n := range c.Nodes {
			c.Kill(n)
			c.Pass(time.Duration(i) * 5 * time.Second)
			n.Start()
			c.Settle(30*time.Second, c.Nodes...)
		}
		if got := c.Starts(begun); len(got) > 0 || c.Placement() != after {
			t.Errorf("tasks started: %v; the placement was first\n%s\nthen\n%s\nand is\n%s", got, before, after, c.Placement())
		}
		c.Quiet(time.Minute, "after all agents were restarted")
	})
}

// All machines lose power and start again in random order, one with an old copy of its table and
// one with none. Each acknowledged job then runs once, and removed jobs do not run.
func TestClusterStaggeredBoots(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 7}, func(t *testing.T, c *peertest.Cluster) {
		c.Submit(c.Nodes[0], peertest.Service("web", 6))
		c.Submit(c.Nodes[1], peertest.Service("old", 3))
		c.Settle(10*time.Second, c.Nodes...)
		stale := c.Nodes[2].CopyTable()
		c.Submit(c.Nodes[3], peertest.Service("late", 4))
		c.RemoveJob(c.Nodes[4], "old")
		c.Scale(c.Nodes[5], "web", 9)
		c.Settle(10*time.Second, c.Nodes...)
		c.Crash(c.Nodes...)
		c.Pass(10 * time.Minute)
		for _, i := range rand.New(rand.NewPCG(5, 1)).Perm(7) {
			switch i {
			case 2:
				c.Nodes[i].StartFrom(stale)
			case 4:
				c.Nodes[i].StartFrom(nil)
			default:
				c.Nodes[i].Start()
			}
			c.MayStartTwice = true // the first nodes do not see the others yet
			c.Pass(time.Duration(i) * 3 * time.Second)
		}
		c.Settle(2*time.Minute, c.Nodes...)
		c.Pass(40 * time.Second)
		c.QuietAfterMoves(time.Minute, "after all nodes started")
		c.Settle(time.Second, c.Nodes...)
	})
}
