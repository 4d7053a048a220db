package peer_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// left waits until the agents of nodes have ended because the nodes left the cluster.
func (c *cluster) left(limit time.Duration, nodes ...*node) {
	c.t.Helper()
	took := c.within(limit, fmt.Sprintf("%v have left", names(nodes)), func() string {
		c.reapEnded()
		for _, n := range nodes {
			if n.agent != nil {
				return fmt.Sprintf("%s has %d containers", n.name, len(n.containers()))
			}
		}
		return ""
	})
	c.t.Logf("%v left in %v", names(nodes), took)
}

// During a drain the coordinator dies, and the agent of the draining node is killed and starts
// again. The drain still completes.
func TestClusterDrainUnderFaults(t *testing.T) {
	inCluster(t, 6, eightCPUs, func(t *testing.T, c *cluster) {
		c.slow(2 * time.Second)
		j := service("web", 18)
		j.FailoverAfter = api.Duration(20 * time.Second)
		c.run(time.Minute, j)
		c.twice = true
		boss := c.coordinator(c.nodes[0], "web")
		gone := c.pick(func(n *node) bool { return n != boss && runs("web", n) > 1 })
		c.did(boss.agent.DrainNode(t.Context(), gone.name, api.Draining{}))
		c.pass(2500 * time.Millisecond)
		c.crash(boss)
		c.pass(time.Second)
		c.kill(gone)
		c.pass(5 * time.Second)
		gone.start(false)
		c.within(2*time.Minute, "the node is drained", allOf(c.exactly(0, []*node{gone}), running(18, "web", c.nodes...)))
		boss.start(false)
		c.within(time.Minute, "the node is resumed", func() string { return failure(gone.agent.ResumeNode(t.Context(), "self")) })
		c.settle(2*time.Minute, c.nodes...)
		c.quiet(time.Minute, "after the drain")
	})
}

// Of seven nodes three leave at once while a fourth dies. A fifth leaves during a partition, and
// ends when it reaches the others again. The two nodes that are left run all tasks.
func TestClusterLeaveUnderFaults(t *testing.T) {
	inCluster(t, 7, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 8))
		c.twice = true
		off := c.nodes[5]
		c.split([]*node{off})
		c.settle(time.Minute, c.rest(off)...)
		for _, n := range append(slices.Clone(c.nodes[1:4]), off) {
			testkit.Must(t, n.agent.Leave(t.Context(), false))
		}
		c.pass(500 * time.Millisecond)
		c.crash(c.nodes[4])
		c.left(2*time.Minute, c.nodes[1:4]...)
		c.settle(time.Minute, c.nodes[0], c.nodes[6])
		if got := runs("web", c.nodes[0], c.nodes[6]); got != 8 {
			t.Errorf("%d tasks run on the two nodes that are left, want 8", got)
		}
		c.heal()
		c.left(2*time.Minute, off)
		c.settle(time.Minute, c.nodes[0], c.nodes[6])
		c.quiet(time.Minute, "with the two nodes that are left")
		c.restartAll()
		c.settle(time.Minute, c.nodes...)
		testkit.Must(t, c.nodes[6].agent.Leave(t.Context(), true))
		c.left(time.Minute, c.nodes[6])
		c.settle(time.Minute, c.nodes[:6]...)
		c.quiet(time.Minute, "after a forced leave")
	})
}

// A job with on_partition: freeze is not replaced while its node is cut off or dead, since it may
// still run there. It is replaced when the node leaves or is removed.
func TestClusterFreeze(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		j := service("web", 5)
		j.OnPartition = "freeze"
		c.run(10*time.Second, j)
		before := c.placement()
		c.split(c.nodes[:2])
		c.noStarts(2*time.Minute, "during the partition")
		c.heal()
		c.settle(time.Minute, c.nodes...)
		c.kill(c.nodes[1])
		c.noStarts(2*time.Minute, "while an agent is dead")
		c.nodes[1].start(false)
		c.settle(time.Minute, c.nodes...)
		if got := c.placement(); got != before {
			t.Errorf("the placement was\n%s\nand is\n%s", before, got)
		}
		owner := c.ownerOf("web.3")
		c.crash(owner)
		c.noStarts(2*time.Minute, "while a machine is dead")
		asked := c.rest(owner)[0]
		c.did(asked.agent.RemoveNode(t.Context(), owner.name))
		took := c.within(time.Minute, "the lost tasks run elsewhere", running(5, "web", c.rest(owner)...))
		t.Logf("the tasks run %v after the node was removed", took)
		owner.start(false)
		c.settle(time.Minute, c.nodes...)
		owner = c.ownerOf("web.0")
		testkit.Must(t, owner.agent.Leave(t.Context(), false))
		c.left(time.Minute, owner)
		c.settle(time.Minute, c.rest(owner)...)
		c.quiet(time.Minute, "after the node left")
	})
}

// A task that was scaled away while its node was dead stays in the list, as the node may return
// with it. When a user removes the node, the task disappears from the list.
func TestClusterRemovedNodeLeavesNoTasks(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		ctx := t.Context()
		j := service("web", 3)
		j.FailoverAfter = api.Duration(time.Minute)
		c.run(10*time.Second, j)
		owner := c.ownerOf("web.2")
		asked := c.rest(owner)[0]
		c.crash(owner)
		c.pass(time.Second)
		c.scale(asked, "web", 2)
		listed := func(want bool) {
			t.Helper()
			c.within(time.Minute, fmt.Sprintf("web.2 is listed: %v", want), func() string {
				tasks, err := asked.agent.Tasks(ctx, api.TaskFilter{})
				if err != nil || slices.ContainsFunc(tasks, func(t api.Task) bool { return t.ID == "web.2" }) != want {
					return fmt.Sprint(tasks, err)
				}
				return ""
			})
		}
		listed(true) // the node may return, and still run it
		c.did(asked.agent.RemoveNode(ctx, owner.name))
		listed(false)
	})
}
