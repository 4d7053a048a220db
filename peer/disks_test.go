package peer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// A node starts again with its tasks still running, but with an old copy of its table or with none.
// In some cases it is also cut off from the others at first. Afterwards removed jobs stay removed,
// changes made meanwhile apply, and complete tasks do not run again.
func TestClusterOldDisk(t *testing.T) {
	for name, how := range map[string]struct{ wiped, alone bool }{
		"stale": {}, "stale and alone at first": {alone: true}, "wiped": {wiped: true}, "wiped and alone at first": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
				for _, name := range []string{"gone", "anew", "less", "more", "idle"} {
					c.Submit(c.Nodes[0], peertest.Service(name, 5))
				}
				c.Submit(c.Nodes[0], peertest.Batch("calc", 5))
				c.Within(10*time.Second, "thirty tasks run", c.Exactly(30, c.Nodes))
				away := c.Nodes[4]
				disk := away.CopyTable()
				c.Pass(30 * time.Second) // until the batch job is complete
				c.Settle(10*time.Second, c.Nodes...)
				c.Kill(away)
				if how.wiped {
					disk = nil
				}
				c.RemoveJob(c.Nodes[0], "gone")
				c.RemoveJob(c.Nodes[1], "anew")
				c.StopJob(c.Nodes[2], "idle")
				c.Scale(c.Nodes[3], "less", 1)
				c.Scale(c.Nodes[3], "more", 7)
				anew := peertest.Service("anew", 2)
				anew.Env["V"] = "2"
				c.Submit(c.Nodes[1], anew) // another node may not have the removal yet
				c.Settle(time.Minute, c.Rest(away)...)
				if how.alone {
					c.Split([]*peertest.Node{away})
				}
				away.StartFrom(disk)
				if how.alone {
					c.Pass(2 * time.Minute)
					c.Heal()
				}
				c.Settle(2*time.Minute, c.Nodes...)
				c.Pass(40 * time.Second)
				c.QuietAfterMoves(time.Minute, "after the node returned")
				c.Settle(time.Second, c.Nodes...)
				c.Holds("the batch job is complete",
					peertest.JobIs(c.Nodes, "calc", func(j api.Job) bool { return j.Status.State == api.JobComplete }))
			})
		})
	}
}

// A node that was always alone in its cluster is ready at once after a restart. A node that knows
// others first waits for them, even if none answers.
func TestClusterOfOneDoesNotWait(t *testing.T) {
	for nodes, want := range map[int]struct{ least, most time.Duration }{1: {0, time.Second}, 2: {9 * time.Second, 20 * time.Second}} {
		t.Run(fmt.Sprintf("%d nodes", nodes), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: nodes}, func(t *testing.T, c *peertest.Cluster) {
				// The node that starts again may not have web.0's last state on its disk.
				c.MayStartTwice = true
				c.Run(30*time.Second, peertest.Service("web", 1))
				c.Kill(c.Nodes...)
				c.Nodes[0].Start()
				took := c.Within(time.Minute, "the node is ready", peertest.Ready(c.Nodes[:1]))
				if took < want.least || took > want.most {
					t.Errorf("the node is ready after %v, want %v to %v", took, want.least, want.most)
				}
			})
		})
	}
}
