package loop_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// During a drain the coordinator dies, and the agent of the draining node is killed and starts
// again. The drain still completes.
func TestClusterDrainUnderFaults(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 6}, func(t *testing.T, c *peertest.Cluster) {
		c.Slow(2 * time.Second)
		j := peertest.Service("web", 18)
		j.FailoverAfter = api.Duration(20 * time.Second)
		c.Run(time.Minute, j)
		c.MayStartTwice = true
		boss := c.Coordinator(c.Nodes[0], "web")
		gone := c.Pick(func(n *peertest.Node) bool { return n != boss && peertest.Runs("web", n) > 1 })
		c.Did(boss.Agent.DrainNode(t.Context(), gone.Name, api.Draining{}))
		c.Pass(2500 * time.Millisecond)
		c.Crash(boss)
		c.Pass(time.Second)
		c.Kill(gone)
		c.Pass(5 * time.Second)
		gone.Start()
		c.Within(2*time.Minute, "the node is drained",
			peertest.AllOf(c.Exactly(0, []*peertest.Node{gone}), peertest.Running(18, "web", c.Nodes...)))
		boss.Start()
		c.Within(time.Minute, "the node is resumed", func() string { return peertest.Failure(gone.Agent.ResumeNode(t.Context(), "self")) })
		c.Settle(2*time.Minute, c.Nodes...)
		c.QuietAfterMoves(time.Minute, "after the drain")
	})
}

// Of seven nodes three leave at once while a fourth dies. A fifth leaves during a partition, and
// ends when it reaches the others again. The two nodes that are left run all tasks.
func TestClusterLeaveUnderFaults(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 7}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 8))
		c.MayStartTwice = true
		off := c.Nodes[5]
		c.Split([]*peertest.Node{off})
		c.Settle(time.Minute, c.Rest(off)...)
		for _, n := range append(slices.Clone(c.Nodes[1:4]), off) {
			testkit.Must(t, n.Agent.Leave(t.Context(), false))
		}
		c.Pass(500 * time.Millisecond)
		c.Crash(c.Nodes[4])
		c.AwaitLeft(2*time.Minute, c.Nodes[1:4]...)
		c.Settle(time.Minute, c.Nodes[0], c.Nodes[6])
		if got := peertest.Runs("web", c.Nodes[0], c.Nodes[6]); got != 8 {
			t.Errorf("%d tasks run on the two nodes that are left, want 8", got)
		}
		c.Heal()
		c.AwaitLeft(2*time.Minute, off)
		c.Settle(time.Minute, c.Nodes[0], c.Nodes[6])
		c.Quiet(time.Minute, "with the two nodes that are left")
		c.RestartAll()
		c.Settle(time.Minute, c.Nodes...)
		testkit.Must(t, c.Nodes[6].Agent.Leave(t.Context(), true))
		c.AwaitLeft(time.Minute, c.Nodes[6])
		c.Settle(time.Minute, c.Nodes[:6]...)
		c.Within(time.Minute, "no moved task is monitored any more", c.Nodes[0].JobState("web", api.JobRunning))
		c.QuietAfterMoves(time.Minute, "after a forced leave")
	})
}

// A job with on_partition: freeze is not replaced while its node is cut off or dead, since it may
// still run there. It is replaced when the node leaves or is removed.
func TestClusterFreeze(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		j := peertest.Service("web", 5)
		j.OnPartition = "freeze"
		c.Run(10*time.Second, j)
		before := c.Placement()
		c.Split(c.Nodes[:2])
		c.NoStarts(2*time.Minute, "during the partition")
		c.Heal()
		c.Settle(time.Minute, c.Nodes...)
		c.Kill(c.Nodes[1])
		c.NoStarts(2*time.Minute, "while an agent is dead")
		c.Nodes[1].Start()
		c.Settle(time.Minute, c.Nodes...)
		if got := c.Placement(); got != before {
			t.Errorf("the placement was\n%s\nand is\n%s", before, got)
		}
		owner := c.OwnerOf("web.3")
		c.Crash(owner)
		c.NoStarts(2*time.Minute, "while a machine is dead")
		asked := c.Rest(owner)[0]
		c.Did(asked.Agent.RemoveNode(t.Context(), owner.Name, api.NodeRemoval{}))
		took := c.Within(time.Minute, "the lost tasks run elsewhere", peertest.Running(5, "web", c.Rest(owner)...))
		t.Logf("the tasks run %v after the node was removed", took)
		owner.Join(asked)
		c.Settle(time.Minute, c.Nodes...)
		owner = c.OwnerOf("web.0")
		testkit.Must(t, owner.Agent.Leave(t.Context(), false))
		c.AwaitLeft(time.Minute, owner)
		c.Settle(time.Minute, c.Rest(owner)...)
		c.Quiet(time.Minute, "after the node left")
	})
}

// A task that was scaled away while its node was dead stays in the list, as the node may return
// with it. When a user removes the node, the task disappears from the list.
func TestClusterRemovedNodeLeavesNoTasks(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		ctx := t.Context()
		j := peertest.Service("web", 3)
		j.FailoverAfter = api.Duration(time.Minute)
		c.Run(10*time.Second, j)
		owner := c.OwnerOf("web.2")
		asked := c.Rest(owner)[0]
		c.Crash(owner)
		c.Pass(time.Second)
		c.Scale(asked, "web", 2)
		listed := func(want bool) {
			t.Helper()
			c.Within(time.Minute, fmt.Sprintf("web.2 is listed: %v", want), func() string {
				tasks, err := asked.Agent.Tasks(ctx, api.TaskFilter{})
				if err != nil || slices.ContainsFunc(tasks, func(t api.Task) bool { return t.ID == "web.2" }) != want {
					return fmt.Sprint(tasks, err)
				}
				return ""
			})
		}
		listed(true) // the node may return, and still run it
		c.Did(asked.Agent.RemoveNode(ctx, owner.Name, api.NodeRemoval{}))
		listed(false)
	})
}
