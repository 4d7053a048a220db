package peer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Some links between nodes are broken, others work. The nodes that all others see still place,
// update and repair jobs, and then no task moves needlessly. The broken links are those of the
// first node, or between the first two.
func TestClusterBadLinks(t *testing.T) {
	for name, link := range map[string]struct {
		cut  func(c *cluster, a, b *node)
		lost int  // how many of the first nodes no other node sees
		loud bool // gossip sometimes takes a live node for dead, and its tasks move
	}{
		"two do not reach each other": {cut: func(c *cluster, a, b *node) { c.cut(a, b) }},
		"one does not reach another":  {cut: func(c *cluster, a, b *node) { c.cutOneWay(a, b) }},
		"one reaches only one other": {loud: true, cut: func(c *cluster, a, b *node) {
			for _, n := range c.rest(a, b) {
				c.cut(a, n)
			}
		}},
		"no node receives what one sends": {lost: 1, cut: func(c *cluster, a, _ *node) {
			for _, n := range c.rest(a) {
				c.cutOneWay(a, n)
			}
		}},
		"one receives nothing": {lost: 1, cut: func(c *cluster, a, _ *node) {
			for _, n := range c.rest(a) {
				c.cutOneWay(n, a)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
				ctx, o := t.Context(), api.WriteOptions{}
				c.submit(c.nodes[0], service("web", 6))
				c.submit(c.nodes[1], service("api", 6))
				c.settle(10*time.Second, c.nodes...)
				link.cut(c, c.nodes[0], c.nodes[1])
				seen := c.nodes[link.lost:]
				c.settle(2*time.Minute, seen...)
				c.pass(10 * time.Second)
				for i, n := range seen {
					c.submit(n, service(fmt.Sprintf("job%d", i), 2))
				}
				c.did(seen[0].agent.Restart(ctx, "web", o))
				c.scale(seen[1], "api", 8)
				took := c.settle(2*time.Minute, seen...)
				t.Logf("jobs were placed and changed in %v", took)
				died := c.nodes[4]
				c.crash(died)
				took = c.settle(2*time.Minute, c.rest(append(c.nodes[:link.lost:link.lost], died)...)...)
				t.Logf("the lost tasks run again after %v", took)
				died.start(false)
				c.settle(2*time.Minute, seen...)
				c.pass(30 * time.Second)
				switch begun := c.now(); {
				case link.loud:
					c.pass(3 * time.Minute)
					if got := c.starts(begun); len(got) > 12 {
						t.Errorf("tasks started in three minutes: %v, want at most 12", got)
					}
				case link.lost == 0:
					c.quiet(time.Minute, "with the broken link")
				default: // the isolated node takes a while to notice that it cannot reach the others
					c.pass(time.Minute)
					for _, start := range c.starts(begun) {
						if !strings.Contains(start, " on n0 ") {
							t.Errorf("with the broken link: started %s, want no starts", start)
						}
					}
				}
				c.heal()
				c.settle(2*time.Minute, c.nodes...)
				c.pass(20 * time.Second)
				c.settle(time.Second, c.nodes...)
				c.quiet(30*time.Second, "after the links were restored")
			})
		})
	}
}

// The link between two nodes fails again and again, and no task moves, because the other nodes see
// both. Then one node loses all its links again and again. Once the links are stable, all tasks run
// once.
func TestClusterFlappingLinks(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 10))
		begun := c.now()
		for i := range 15 {
			c.cut(c.nodes[0], c.nodes[1])
			c.pass(time.Duration(1+i%5) * time.Second)
			c.heal()
			c.pass(time.Duration(1+i%3) * time.Second)
		}
		c.settle(time.Minute, c.nodes...)
		c.wantStarts(begun, 0, "while the other nodes always saw both")
		begun = c.now()
		for i := range 15 {
			c.split(c.nodes[:1])
			c.pass(time.Duration(1+3*(i%5)) * time.Second)
			c.heal()
			c.pass(time.Duration(1+i%4) * time.Second)
		}
		c.settle(2*time.Minute, c.nodes...)
		t.Logf("%d starts for 15 outages of one node", len(c.starts(begun)))
		c.pass(time.Minute)
		c.settle(time.Second, c.nodes...)
		c.quiet(time.Minute, "after the links are stable")
	})
}

// The network loses 20 % of all packets and delays the others by up to 100 ms. No live node is
// taken for dead, and the tasks of a node that does die are replaced.
func TestClusterSlowNetwork(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.twice = true // answers to awards can come too late
		c.net.SetLoss(0.2)
		c.net.SetDelay(5*time.Millisecond, 100*time.Millisecond)
		took := c.run(time.Minute, service("web", 10))
		t.Logf("the tasks were placed after %v", took)
		calm := c.now()
		c.pass(3 * time.Minute)
		c.wantStarts(calm, 0, "while no node died")
		c.crash(c.nodes[3])
		took = c.settle(time.Minute, c.rest(c.nodes[3])...)
		t.Logf("the lost tasks run again after %v", took)
		c.nodes[3].start(false)
		c.settle(time.Minute, c.nodes...)
		c.did(c.nodes[1].agent.Restart(t.Context(), "web", api.WriteOptions{}))
		took = c.settle(2*time.Minute, c.nodes...)
		t.Logf("the job was restarted after %v", took)
		c.quiet(time.Minute, "in a slow network")
		c.net.SetLoss(0)
		c.net.SetDelay(0, 0)
		c.settle(30*time.Second, c.nodes...)
	})
}
