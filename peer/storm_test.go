package peer_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Thirty nodes start at once and form one cluster. Five of them die at once, and their tasks start
// elsewhere, each once.
func TestClusterThirty(t *testing.T) {
	inCluster(t, 30, eightCPUs, func(t *testing.T, c *cluster) {
		c.submit(c.nodes[7], service("web", 60))
		took := c.settle(10*time.Second, c.nodes...)
		t.Logf("60 tasks run on 30 nodes after %v", took)
		killed, dead := c.now(), c.nodes[20:25]
		lost := runs("web", dead...)
		c.crash(dead...)
		took = c.settle(30*time.Second, c.rest(dead...)...)
		t.Logf("%d tasks run again %v after five nodes died", lost, took)
		c.wantStarts(killed, lost, "after five nodes died")
		c.restartAll()
		c.settle(time.Minute, c.nodes...)
		c.quiet(10*time.Second, "after five nodes returned")
	})
}

// Fifteen nodes join while five others place and start jobs. The new nodes soon coordinate some of
// these jobs, but each task is still started only once.
func TestClusterJoinWhilePlacing(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.slow(2 * time.Second)
		begun := c.now()
		c.submit(c.nodes[0], service("web", 35))
		for range 15 {
			c.add(eightCPUs).start(false)
		}
		c.submit(c.nodes[1], service("api", 30))
		for i := range 10 {
			c.submit(c.nodes[i%5], batch(fmt.Sprintf("calc%d", i), 3))
		}
		c.within(10*time.Second, "all tasks were started", c.startsReach(begun, 95))
		c.pass(batchRuns)
		c.settle(time.Minute, c.nodes...)
		c.wantStarts(begun, 95, "while nodes joined")
	})
}

// Agents can be upgraded one after the other without moving a task. The same is true if they are
// killed, as long as they return within the job's failover_after.
func TestClusterRollingRestart(t *testing.T) {
	inCluster(t, 7, eightCPUs, func(t *testing.T, c *cluster) {
		j := service("web", 14)
		j.FailoverAfter = api.Duration(time.Minute)
		c.submit(c.nodes[0], j)
		c.submit(c.nodes[1], service("api", 7))
		c.settle(10*time.Second, c.nodes...)
		before, begun := c.placement(), c.now()
		for _, n := range c.nodes {
			n.stop()
			c.pass(10 * time.Second)
			n.start(false)
			c.settle(30*time.Second, c.nodes...)
		}
		c.remove(c.nodes[3], "api")
		c.settle(10*time.Second, c.nodes...)
		c.wantStarts(begun, 0, "while the agents restarted")
		after := c.placement()
		for i, n := range c.nodes {
			c.kill(n)
			c.pass(time.Duration(i) * 5 * time.Second)
			n.start(false)
			c.settle(30*time.Second, c.nodes...)
		}
		if got := c.starts(begun); len(got) > 0 || c.placement() != after {
			t.Errorf("tasks started: %v; the placement was first\n%s\nthen\n%s\nand is\n%s", got, before, after, c.placement())
		}
		c.quiet(time.Minute, "after all agents were restarted")
	})
}

// All machines lose power and start again in random order, one with an old copy of its table and
// one with none. Each acknowledged job then runs once, and removed jobs do not run.
func TestClusterStaggeredBoots(t *testing.T) {
	inCluster(t, 7, eightCPUs, func(t *testing.T, c *cluster) {
		c.submit(c.nodes[0], service("web", 6))
		c.submit(c.nodes[1], service("old", 3))
		c.settle(10*time.Second, c.nodes...)
		stale := c.nodes[2].copyDisk()
		c.submit(c.nodes[3], service("late", 4))
		c.remove(c.nodes[4], "old")
		c.scale(c.nodes[5], "web", 9)
		c.settle(10*time.Second, c.nodes...)
		c.crash(c.nodes...)
		c.pass(10 * time.Minute)
		for _, i := range rand.New(rand.NewPCG(5, 1)).Perm(7) {
			switch i {
			case 2:
				c.nodes[i].startFrom(stale)
			case 4:
				c.nodes[i].startFrom(nil)
			default:
				c.nodes[i].start(false)
			}
			c.twice = true // the first nodes do not see the others yet
			c.pass(time.Duration(i) * 3 * time.Second)
		}
		c.settle(2*time.Minute, c.nodes...)
		c.pass(40 * time.Second)
		c.settle(time.Second, c.nodes...)
		c.quiet(time.Minute, "after all nodes started")
	})
}
