package loop_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A drain moves all tasks off a node. Each task runs elsewhere before its old instance stops, so the
// job never has fewer instances than it wants. The node stays drained after a restart, and gets tasks
// again only after a resume.
func TestClusterDrain(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{StartTakes: time.Second, StopTakes: time.Second})
		c.Run(30*time.Second, peertest.Service("web", 10))
		victim := c.Pick(func(n *peertest.Node) bool { return peertest.Runs("web", n) > 1 })
		had := peertest.Runs("web", victim)
		begun := c.Now()
		c.Did(c.Rest(victim)[0].Agent.DrainNode(t.Context(), victim.Name, api.Draining{}))
		empty := c.Exactly(0, []*peertest.Node{victim})
		took := c.Within(time.Minute, "the node is drained", empty)
		t.Logf("%d tasks moved in %v", had, took)
		if low, high, _ := c.Extremes("web", begun); low < 10 || high > 12 || len(c.Starts(begun)) != had {
			t.Errorf("%d to %d copies ran, tasks started: %v; want 10 to 12 copies and %d starts", low, high, c.Starts(begun), had)
		}
		c.NoStarts(time.Minute, "after the drain")
		c.Restart(victim)
		c.Within(30*time.Second, "the node is back, and all see it drained", peertest.NodeIs(c.Nodes, victim.Name, func(n api.Node) bool {
			return n.Status == api.NodeDrained
		}))
		c.Submit(victim, peertest.Service("api", 10))
		c.Within(30*time.Second, "twenty tasks run", c.Exactly(20, c.Nodes))
		c.Holds("the drained node gets no new tasks", empty)
		c.Did(victim.Agent.ResumeNode(t.Context(), "self"))
		c.Settle(30*time.Second, c.Nodes...)
		c.NoStarts(30*time.Second, "after the resume") // replicas spread only after a minute
	})
}

// Several nodes are asked at the same time to drain, cordon and resume one node. All requests
// succeed, and a resume after them makes the node ready again.
func TestClusterDrainAndResumeAtOnce(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		victim := c.Nodes[0]
		var asked sync.WaitGroup
		for i := range 60 {
			asked.Go(func() {
				a := c.Nodes[i%3].Agent
				do := []func(context.Context, string) (api.Node, error){drain(a), a.ResumeNode, a.CordonNode, a.ResumeNode}[i%4]
				if _, err := do(t.Context(), victim.Name); err != nil {
					t.Error(err)
				}
			})
		}
		asked.Wait()
		for _, do := range []func(context.Context, string) (api.Node, error){victim.Agent.CordonNode, drain(victim.Agent),
			victim.Agent.ResumeNode} {
			c.Did(do(t.Context(), "self"))
		}
		c.Within(10*time.Second, "all nodes see it ready", c.Seen(victim, func(n api.Node) bool {
			return n.Status == api.NodeReady && !n.Cordoned
		}))
	})
}

// drain returns the DrainNode of a, without a timeout.
func drain(a *peertest.Agent) func(context.Context, string) (api.Node, error) {
	return func(ctx context.Context, id string) (api.Node, error) { return a.DrainNode(ctx, id, api.Draining{}) }
}

// A draining node keeps a task that fits nowhere else until the drain's timeout. Then the task
// stops, and runs again when there is room.
func TestClusterDrainWithin(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 12))
		victim, other := c.Nodes[0], c.Nodes[1]
		minute := api.Duration(time.Minute)
		c.Did(other.Agent.DrainNode(t.Context(), victim.Name, api.Draining{Timeout: &minute}))
		c.Pass(50 * time.Second)
		if here, there := peertest.Runs("web", victim), peertest.Runs("web", other); here != 4 || there != 8 {
			t.Errorf("%d tasks run on the draining node and %d on the other, want 4 and 8", here, there)
		}
		c.Within(20*time.Second, "the node is drained", c.Seen(victim, func(n api.Node) bool {
			return n.Status == api.NodeDrained && n.Tasks == 0
		}))
		if here, there := peertest.Runs("web", victim), peertest.Runs("web", other); here != 0 || there != 8 {
			t.Errorf("after the timeout %d tasks run on the drained node and %d on the other, want 0 and 8", here, there)
		}
		c.Did(other.Agent.ResumeNode(t.Context(), victim.Name))
		c.Settle(10*time.Second, c.Nodes...)
		negative := api.Duration(-1)
		c.Refused(api.Invalid)(other.Agent.DrainNode(t.Context(), victim.Name, api.Draining{Timeout: &negative}))
	})
}

// A batch task must not run twice at once. So when its node drains, the task first stops there, and
// then starts from its beginning on another node. This works even if the job's coordinator cannot
// reach the draining node.
func TestClusterDrainBatch(t *testing.T) {
	for _, cut := range []bool{false, true} {
		t.Run(fmt.Sprintf("cut=%t", cut), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
				c.Script(fake.Behaviour{Ends: true, RunFor: time.Minute, StopTakes: 2 * time.Second})
				c.Submit(c.Nodes[0], peertest.Batch("calc", 2))
				c.Within(10*time.Second, "both tasks run", c.Exactly(2, c.Nodes))
				time.Sleep(10 * time.Second)
				first := c.Coordinator(c.Nodes[0], "calc")
				owner := c.Pick(func(n *peertest.Node) bool { return peertest.Runs("calc", n) > 0 && n != first })
				if cut {
					c.Cut(first, owner)
					time.Sleep(10 * time.Second)
				}
				begun := c.Now()
				c.Did(owner.Agent.DrainNode(t.Context(), "self", api.Draining{}))
				c.Within(25*time.Second, "the node is drained", c.Exactly(0, []*peertest.Node{owner}))
				c.Within(3*time.Minute, "the job is complete", owner.JobState("calc", api.JobComplete))
				if _, high, _ := c.Extremes("calc", begun); high > 2 {
					t.Errorf("%d copies of two tasks ran at once", high)
				}
				t.Logf("complete %v after the drain; tasks started: %v", time.Since(begun), c.Starts(begun))
			})
		})
	}
}

// A node that leaves the cluster first moves its tasks to the others. Then they no longer list it.
// It can join again later.
func TestClusterLeave(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 8))
		gone := c.Nodes[3]
		begun := c.Now()
		had := peertest.Runs("web", gone)
		testkit.Must(t, gone.Agent.Leave(t.Context(), false))
		c.AwaitLeft(2*time.Minute, gone)
		c.Settle(30*time.Second, c.Nodes[:3]...)
		if low, _, _ := c.Extremes("web", begun); low < 8 || len(c.Starts(begun)) != had {
			t.Errorf("at least %d copies ran, tasks started: %v; want 8, and %d starts", low, c.Starts(begun), had)
		}
		for _, n := range c.Nodes[:3] {
			if all, err := n.Agent.Nodes(t.Context()); err != nil || len(all) != 3 {
				t.Errorf("%s lists %d nodes, %v; want 3", n.Name, len(all), err)
			}
		}
		gone.Start()
		c.Settle(time.Minute, c.Nodes...)
		c.NoStarts(30*time.Second, "after the node joined again") // replicas spread only after a minute
	})
}
