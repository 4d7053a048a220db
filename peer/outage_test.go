package peer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// withMixedJobs runs replicas, single workers, batch tasks and stop-first services on nodes whose timers have different phases.
func withMixedJobs(t *testing.T, nodes int, tasks fake.Behaviour, test func(*testing.T, *peertest.Cluster)) {
	peertest.Test(t, peertest.Options{Nodes: 1, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		for range nodes - 1 {
			c.Pass(130 * time.Millisecond)
			c.Add(peertest.EightCPUs).Start()
		}
		c.Settle(time.Minute, c.Nodes...)
		c.Script(tasks)

		// Several jobs of each kind have different coordinators.
		for i := range 2 {
			stopFirst := peertest.Service(fmt.Sprint("queue", i), nodes)
			stopFirst.Update.Order = api.StopFirst
			for _, job := range []api.Job{
				peertest.Service(fmt.Sprint("web", i), nodes),
				peertest.Service(fmt.Sprint("worker", i), 1),
				peertest.Batch(fmt.Sprint("sum", i), nodes),
				stopFirst,
			} {
				job.Resources = api.Resources{CPUs: 100, Memory: 64 << 20}
				c.Submit(c.Nodes[0], job)
				c.Pass(4 * time.Second)
			}
		}
		test(t, c)
	})
}

// cutOffInTurn cuts off each node until outage returns, and checks that the same containers run afterwards.
func cutOffInTurn(t *testing.T, c *peertest.Cluster, outage func(victim *peertest.Node)) {
	t.Helper()
	want := c.Placement()
	for _, victim := range c.Nodes {
		c.Split([]*peertest.Node{victim})
		outage(victim)
		c.Heal()
		c.Pass(35 * time.Second)

		if got := c.Placement(); got != want {
			t.Fatalf("after the outage of %s: got %s, want %s", victim.Name, got, want)
		}
	}
}

// A node returns when one node has declared it failed, and the others have not.
func TestReturnAtTheVerdictStopsNoOriginal(t *testing.T) {
	withMixedJobs(t, 4, fake.Behaviour{}, func(t *testing.T, c *peertest.Cluster) {
		cutOffInTurn(t, c, func(victim *peertest.Node) {
			isReady := peertest.NodeIs(c.Rest(victim), victim.Name, func(n api.Node) bool { return n.Status == api.NodeReady })
			c.Pass(4 * time.Second)
			for isReady() == "" {
				c.Pass(20 * time.Millisecond)
			}
		})
	})
}

// A node returns with duplicates of all other nodes' tasks, and their records arrive before gossip revives it.
func TestReturnWithDuplicatesStopsNoOriginal(t *testing.T) {
	withMixedJobs(t, 5, fake.Behaviour{}, func(t *testing.T, c *peertest.Cluster) {
		cutOffInTurn(t, c, func(*peertest.Node) { c.Pass(9500 * time.Millisecond) })
	})
}

// Neither the originals nor their replacements have passed a health check yet.
func TestOutageStopsNoOriginalThatIsStillStarting(t *testing.T) {
	withMixedJobs(t, 3, fake.Behaviour{HealthyAfter: time.Hour}, func(t *testing.T, c *peertest.Cluster) {
		cutOffInTurn(t, c, func(*peertest.Node) { c.Pass(15 * time.Second) })
	})
}
