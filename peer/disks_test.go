package peer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A node starts again with its tasks still running, but with an old copy of its table or with none.
// In some cases it is also cut off from the others at first. Afterwards removed jobs stay removed,
// changes made meanwhile apply, and complete tasks do not run again.
func TestClusterOldDisk(t *testing.T) {
	for name, how := range map[string]struct{ wiped, alone bool }{
		"stale": {}, "stale and alone at first": {alone: true}, "wiped": {wiped: true}, "wiped and alone at first": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
				for _, name := range []string{"gone", "anew", "less", "more", "idle"} {
					c.submit(c.nodes[0], service(name, 5))
				}
				c.submit(c.nodes[0], batch("calc", 5))
				c.within(10*time.Second, "thirty tasks run", c.exactly(30, c.nodes))
				away := c.nodes[4]
				disk := away.copyDisk()
				c.pass(30 * time.Second) // until the batch job is complete
				c.settle(10*time.Second, c.nodes...)
				c.kill(away)
				if how.wiped {
					disk = nil
				}
				c.remove(c.nodes[0], "gone")
				c.remove(c.nodes[1], "anew")
				c.halt(c.nodes[2], "idle")
				c.scale(c.nodes[3], "less", 1)
				c.scale(c.nodes[3], "more", 7)
				anew := service("anew", 2)
				anew.Env["V"] = "2"
				c.submit(c.nodes[2], anew)
				c.settle(time.Minute, c.rest(away)...)
				if how.alone {
					c.split([]*node{away})
				}
				away.startFrom(disk)
				if how.alone {
					c.pass(2 * time.Minute)
					c.heal()
				}
				c.settle(2*time.Minute, c.nodes...)
				c.pass(40 * time.Second)
				back := c.now()
				c.settle(time.Second, c.nodes...)
				c.quiet(time.Minute, "after the node returned")
				c.holds("the batch job is complete",
					jobIs(c.nodes, "calc", func(j api.Job) bool { return j.Status.State == api.JobComplete }))
				c.wantStarts(back, 0, "after the node returned")
			})
		})
	}
}

// A node that was always alone in its cluster is ready at once after a restart. A node that knows
// others first waits for them, even if none answers.
func TestClusterOfOneDoesNotWait(t *testing.T) {
	for nodes, want := range map[int]struct{ least, most time.Duration }{1: {0, time.Second}, 2: {9 * time.Second, 20 * time.Second}} {
		t.Run(fmt.Sprintf("%d nodes", nodes), func(t *testing.T) {
			inCluster(t, nodes, eightCPUs, func(t *testing.T, c *cluster) {
				// The node that starts again may not have web.0's last state on its disk.
				c.twice = true
				c.run(30*time.Second, service("web", 1))
				c.kill(c.nodes...)
				c.nodes[0].start(false)
				took := c.within(time.Minute, "the node is ready", ready(c.nodes[:1]))
				if took < want.least || took > want.most {
					t.Errorf("the node is ready after %v, want %v to %v", took, want.least, want.most)
				}
			})
		})
	}
}
