package peer_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A drain moves all tasks off a node. Each task runs elsewhere before its old instance stops, so the
// job never has fewer instances than it wants. The node stays drained after a restart, and gets tasks
// again only after a resume.
func TestClusterDrain(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{StartTakes: time.Second, StopTakes: time.Second})
		c.run(30*time.Second, service("web", 10))
		victim := c.pick(func(n *node) bool { return runs("web", n) > 1 })
		had := runs("web", victim)
		begun := c.now()
		c.did(c.rest(victim)[0].agent.DrainNode(t.Context(), victim.name, api.Draining{}))
		empty := c.exactly(0, []*node{victim})
		took := c.within(time.Minute, "the node is drained", empty)
		t.Logf("%d tasks moved in %v", had, took)
		if low, high, _ := c.extremes("web", begun); low < 10 || high > 12 || len(c.starts(begun)) != had {
			t.Errorf("%d to %d copies ran, tasks started: %v; want 10 to 12 copies and %d starts", low, high, c.starts(begun), had)
		}
		c.noStarts(time.Minute, "after the drain")
		c.restart(victim)
		c.within(30*time.Second, "the node is back, and all see it drained", nodeIs(c.nodes, victim.name, func(n api.Node) bool {
			return n.Status == api.NodeDrained
		}))
		c.submit(victim, service("api", 10))
		c.within(30*time.Second, "twenty tasks run", c.exactly(20, c.nodes))
		c.holds("the drained node gets no new tasks", empty)
		c.did(victim.agent.ResumeNode(t.Context(), "self"))
		c.settle(30*time.Second, c.nodes...)
		c.noStarts(time.Minute, "after the resume")
	})
}

// Several nodes are asked at the same time to drain, cordon and resume one node. All requests
// succeed, and a resume after them makes the node ready again.
func TestClusterDrainAndResumeAtOnce(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		victim := c.nodes[0]
		var asked sync.WaitGroup
		for i := range 60 {
			asked.Go(func() {
				a := c.nodes[i%3].agent
				do := []func(context.Context, string) (api.Node, error){a.drain, a.ResumeNode, a.CordonNode, a.ResumeNode}[i%4]
				if _, err := do(t.Context(), victim.name); err != nil {
					t.Error(err)
				}
			})
		}
		asked.Wait()
		for _, do := range []func(context.Context, string) (api.Node, error){victim.agent.CordonNode, victim.agent.drain,
			victim.agent.ResumeNode} {
			c.did(do(t.Context(), "self"))
		}
		c.within(10*time.Second, "all nodes see it ready", c.seen(victim, func(n api.Node) bool {
			return n.Status == api.NodeReady && !n.Cordoned
		}))
	})
}

// drain is DrainNode without a timeout.
func (a *agent) drain(ctx context.Context, id string) (api.Node, error) {
	return a.DrainNode(ctx, id, api.Draining{})
}

// A draining node keeps a task that fits nowhere else until the drain's timeout. Then the task
// stops, and runs again when there is room.
func TestClusterDrainWithin(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 12))
		victim, other := c.nodes[0], c.nodes[1]
		minute := api.Duration(time.Minute)
		c.did(other.agent.DrainNode(t.Context(), victim.name, api.Draining{Timeout: &minute}))
		c.pass(50 * time.Second)
		if here, there := runs("web", victim), runs("web", other); here != 4 || there != 8 {
			t.Errorf("%d tasks run on the draining node and %d on the other, want 4 and 8", here, there)
		}
		c.within(20*time.Second, "the node is drained", c.seen(victim, func(n api.Node) bool {
			return n.Status == api.NodeDrained && n.Tasks == 0
		}))
		if here, there := runs("web", victim), runs("web", other); here != 0 || there != 8 {
			t.Errorf("after the timeout %d tasks run on the drained node and %d on the other, want 0 and 8", here, there)
		}
		c.did(other.agent.ResumeNode(t.Context(), victim.name))
		c.settle(10*time.Second, c.nodes...)
		negative := api.Duration(-1)
		c.refused(api.Invalid)(other.agent.DrainNode(t.Context(), victim.name, api.Draining{Timeout: &negative}))
	})
}

// A batch task must not run twice at once. So when its node drains, the task first stops there, and
// then starts from its beginning on another node. This works even if the job's coordinator cannot
// reach the draining node.
func TestClusterDrainBatch(t *testing.T) {
	for _, cut := range []bool{false, true} {
		t.Run(fmt.Sprintf("cut=%t", cut), func(t *testing.T) {
			inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
				c.script(fake.Behaviour{Ends: true, RunFor: time.Minute, StopTakes: 2 * time.Second})
				c.submit(c.nodes[0], batch("calc", 2))
				c.within(10*time.Second, "both tasks run", c.exactly(2, c.nodes))
				time.Sleep(10 * time.Second)
				first := c.coordinator(c.nodes[0], "calc")
				owner := c.pick(func(n *node) bool { return runs("calc", n) > 0 && n != first })
				if cut {
					c.cut(first, owner)
					time.Sleep(10 * time.Second)
				}
				begun := c.now()
				c.did(owner.agent.DrainNode(t.Context(), "self", api.Draining{}))
				c.within(25*time.Second, "the node is drained", c.exactly(0, []*node{owner}))
				c.within(3*time.Minute, "the job is complete", owner.state("calc", api.JobComplete))
				if _, high, _ := c.extremes("calc", begun); high > 2 {
					t.Errorf("%d copies of two tasks ran at once", high)
				}
				t.Logf("complete %v after the drain; tasks started: %v", time.Since(begun), c.starts(begun))
			})
		})
	}
}

// A node that leaves the cluster first moves its tasks to the others. Then they no longer list it.
// It can join again later.
func TestClusterLeave(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 8))
		gone := c.nodes[3]
		begun := c.now()
		had := runs("web", gone)
		testkit.Must(t, gone.agent.Leave(t.Context(), false))
		c.left(2*time.Minute, gone)
		c.settle(30*time.Second, c.nodes[:3]...)
		if low, _, _ := c.extremes("web", begun); low < 8 || len(c.starts(begun)) != had {
			t.Errorf("at least %d copies ran, tasks started: %v; want 8, and %d starts", low, c.starts(begun), had)
		}
		for _, n := range c.nodes[:3] {
			if all, err := n.agent.Nodes(t.Context()); err != nil || len(all) != 3 {
				t.Errorf("%s lists %d nodes, %v; want 3", n.name, len(all), err)
			}
		}
		gone.start(false)
		c.settle(time.Minute, c.nodes...)
		c.noStarts(time.Minute, "after the node joined again")
	})
}
