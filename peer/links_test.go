package peer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// Some links between nodes are broken, others work. The nodes that all others see still place,
// update and repair jobs, and then no task moves needlessly. The broken links are those of the
// first node, or between the first two.
func TestClusterBadLinks(t *testing.T) {
	for name, link := range map[string]struct {
		cut  func(c *peertest.Cluster, a, b *peertest.Node)
		lost int  // how many of the first nodes no other node sees
		loud bool // gossip sometimes takes a live node for dead, and its tasks move
	}{
		"two do not reach each other": {cut: func(c *peertest.Cluster, a, b *peertest.Node) { c.Cut(a, b) }},
		"one does not reach another":  {cut: func(c *peertest.Cluster, a, b *peertest.Node) { c.CutOneWay(a, b) }},
		"one reaches only one other": {loud: true, cut: func(c *peertest.Cluster, a, b *peertest.Node) {
			for _, n := range c.Rest(a, b) {
				c.Cut(a, n)
			}
		}},
		"no node receives what one sends": {lost: 1, cut: func(c *peertest.Cluster, a, _ *peertest.Node) {
			for _, n := range c.Rest(a) {
				c.CutOneWay(a, n)
			}
		}},
		"one receives nothing": {lost: 1, cut: func(c *peertest.Cluster, a, _ *peertest.Node) {
			for _, n := range c.Rest(a) {
				c.CutOneWay(n, a)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			// Virtual clusters have no relays, so a coordinator that reaches one other node can place tasks only on these two.
			// They must have the capacity for all tasks, or its update waits until another coordinator takes over.
			large := peertest.Options{Nodes: 5, Capacity: api.Resources{CPUs: 32000, Memory: 32 << 30}}

			peertest.Test(t, large, func(t *testing.T, c *peertest.Cluster) {
				ctx, o := t.Context(), api.WriteOptions{}
				c.Submit(c.Nodes[0], peertest.Service("web", 6))
				c.Submit(c.Nodes[1], peertest.Service("api", 6))
				c.Settle(10*time.Second, c.Nodes...)
				link.cut(c, c.Nodes[0], c.Nodes[1])
				seen := c.Nodes[link.lost:]
				c.Settle(2*time.Minute, seen...)
				c.Pass(10 * time.Second)
				for i, n := range seen {
					c.Submit(n, peertest.Service(fmt.Sprintf("job%d", i), 2))
				}
				c.Did(seen[0].Agent.Restart(ctx, "web", o))
				c.Scale(seen[1], "api", 8)
				took := c.Settle(2*time.Minute, seen...)
				t.Logf("jobs were placed and changed in %v", took)
				died := c.Nodes[4]
				c.Crash(died)
				took = c.Settle(2*time.Minute, c.Rest(append(c.Nodes[:link.lost:link.lost], died)...)...)
				t.Logf("the lost tasks run again after %v", took)
				died.Start()
				c.Settle(2*time.Minute, seen...)
				c.Pass(100 * time.Second) // until replicas have spread to the node
				switch begun := c.Now(); {
				case link.loud:
					c.Pass(3 * time.Minute)
					if got := c.Starts(begun); len(got) > 12 {
						t.Errorf("tasks started in three minutes: %v, want at most 12", got)
					}
				case link.lost == 0:
					c.QuietAfterMoves(time.Minute, "with the broken link")
				default: // the isolated node takes a while to notice that it cannot reach the others
					c.Pass(time.Minute)
					for _, start := range c.Starts(begun) {
						if !strings.Contains(start, " on n0 ") {
							t.Errorf("with the broken link: started %s, want no starts", start)
						}
					}
				}
				c.Heal()
				c.Settle(2*time.Minute, c.Nodes...)
				c.Pass(20 * time.Second)
				c.Settle(30*time.Second, c.Nodes...) // a replica may be spreading
				c.QuietAfterMoves(30*time.Second, "after the links were restored")
			})
		})
	}
}

// The link between two nodes fails again and again, and no task moves, because the other nodes see
// both. Then one node loses all its links again and again. Once the links are stable, all tasks run
// once.
func TestClusterFlappingLinks(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 10))
		begun := c.Now()
		for i := range 15 {
			c.Cut(c.Nodes[0], c.Nodes[1])
			c.Pass(time.Duration(1+i%5) * time.Second)
			c.Heal()
			c.Pass(time.Duration(1+i%3) * time.Second)
		}
		c.Settle(time.Minute, c.Nodes...)
		c.WantStarts(begun, 0, "while the other nodes always saw both")
		begun = c.Now()
		for i := range 15 {
			c.Split(c.Nodes[:1])
			c.Pass(time.Duration(1+3*(i%5)) * time.Second)
			c.Heal()
			c.Pass(time.Duration(1+i%4) * time.Second)
		}
		c.Settle(2*time.Minute, c.Nodes...)
		t.Logf("%d starts for 15 outages of one node", len(c.Starts(begun)))
		c.Pass(time.Minute)
		c.QuietAfterMoves(time.Minute, "after the links are stable")
		c.Settle(time.Second, c.Nodes...)
	})
}

// The network loses 20 % of all packets and delays the others by up to 100 ms. No live node is
// taken for dead, and the tasks of a node that does die are replaced.
func TestClusterSlowNetwork(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.MayStartTwice = true // answers to awards can come too late
		c.Net.SetLoss(0.2)
		c.Net.SetDelay(5*time.Millisecond, 100*time.Millisecond)
		took := c.Run(time.Minute, peertest.Service("web", 10))
		t.Logf("the tasks were placed after %v", took)

		// A node whose bid came too late gets a replica after a minute.
		unused := 0
		for _, n := range c.Nodes {
			if peertest.Runs("web", n) == 0 {
				unused++
			}
		}

		calm := c.Now()
		c.Pass(3 * time.Minute)
		c.WantStarts(calm, unused, "while no node died")
		c.Crash(c.Nodes[3])
		took = c.Settle(time.Minute, c.Rest(c.Nodes[3])...)
		t.Logf("the lost tasks run again after %v", took)
		c.Nodes[3].Start()
		c.Settle(time.Minute, c.Nodes...)
		c.Did(c.Nodes[1].Agent.Restart(t.Context(), "web", api.WriteOptions{}))
		took = c.Settle(2*time.Minute, c.Nodes...)
		t.Logf("the job was restarted after %v", took)
		c.QuietAfterMoves(time.Minute, "in a slow network")
		c.Net.SetLoss(0)
		c.Net.SetDelay(0, 0)
		c.Settle(30*time.Second, c.Nodes...)
	})
}
