package loop_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// An image exists only for the platform of one node. The others find that out once, and then take no
// tasks with it. All tasks soon run on the one node, since none of them has failed.
func TestClusterImageForOnePlatform(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		fits := c.Nodes[2]
		for _, n := range c.Nodes {
			n.Engine.SetImage("web", false)
			n.Engine.Script = func(runtime.Spec) (b fake.Behaviour) {
				if n != fits {
					b.PullErr = runtime.ErrNoPlatform
				}
				return b
			}
		}
		j := peertest.Container("web", "web", 4)
		c.Run(15*time.Second, j)
		if got := peertest.Runs("web", fits); got != j.Replicas {
			t.Errorf("%s runs %d tasks, want all %d", fits.Name, got, j.Replicas)
		}
		j.Name, j.Replicas = "api", 1
		c.Run(10*time.Second, j)
		refused := 0
		for _, b := range peertest.LastAuction(t, c.Nodes[0], "api.0").Bids {
			if b.Refusal != nil && strings.HasPrefix(b.Refusal.Reason, "image web does not exist for ") {
				refused++
			}
		}
		if refused != 3 {
			t.Errorf("%d nodes refuse the next task because of its image, want 3", refused)
		}
	})
}

// Tasks follow the labels of nodes, and wait while no node has the right one.
func TestClusterFollowsLabels(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		label := func(n *peertest.Node, disk string) {
			c.Did(c.Nodes[0].Agent.LabelNode(t.Context(), n.Name, api.LabelChange{"disk": &disk}))
		}
		j := peertest.Service("web", 2)
		j.Constraints = []string{"node.labels.disk==ssd"}
		c.Submit(c.Nodes[0], j)
		c.Says("web.0", func(t api.Task) bool {
			return t.State == api.Pending && strings.Contains(t.Reason,
				"does not meet the constraint node.labels.disk==ssd (has no label disk)")
		})
		for _, n := range []*peertest.Node{c.Nodes[1], c.Nodes[2]} {
			label(n, "ssd")
			c.Within(15*time.Second, "both tasks run on "+n.Name, peertest.Running(2, "web", n))
			label(n, "hdd")
		}
		c.Says("web.0", func(t api.Task) bool {
			return t.State == api.Running && strings.HasPrefix(t.Stays, "cannot move: ") && strings.Contains(t.Stays, "(has disk=hdd)")
		})
	})
}

// Two services need a GPU. Each has one of its own while there are two, and then they share one, as with docker run. A
// job that needs more than any node has waits.
func TestClusterGPUs(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		with := c.Nodes[1:]
		for _, n := range with {
			n.Configure = func(cfg *peer.Config) { cfg.GPUs = 1 }
			c.Restart(n)
		}
		c.Settle(time.Minute, c.Nodes...)
		j := peertest.Container("jellyfin", "web", 1)
		j.GPUs = api.GPUs{Count: api.AllGPUs}
		c.Run(10*time.Second, j)
		j.Name, j.GPUs.Count = "immich", 1
		c.Run(10*time.Second, j)
		for _, n := range with {
			if got := len(n.Containers()); got != 1 {
				t.Errorf("%s runs %d services that need a GPU, want 1: %s", n.Name, got, c.Placement())
			}
		}
		c.Crash(with[0])
		c.Settle(2*time.Minute, c.Nodes[0], with[1])
		if got := peertest.Runs("jellyfin", with[1]) + peertest.Runs("immich", with[1]); got != 2 {
			t.Errorf("the last node with a GPU runs %d of both services: %s", got, c.Placement())
		}
		with[0].Start()
		c.Settle(time.Minute, c.Nodes...)
		j.Name, j.GPUs.Count = "llm", 2
		c.Submit(c.Nodes[0], j)
		c.Says("llm.0", func(t api.Task) bool {
			return t.State == api.Pending && strings.Contains(t.Reason, "has no GPU for containers") &&
				strings.Contains(t.Reason, "has 1 GPU for containers, and the job needs 2")
		})
	})
}

// A global job runs on each node, also on one that joins later, but not where its image does not exist.
// If a new version fails, all tasks get the earlier one again.
func TestClusterGlobalJob(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		spoiled, other := false, c.Nodes[2]
		script := func(n *peertest.Node) {
			n.Engine.SetImage("agent", false)
			n.Engine.Script = func(s runtime.Spec) (b fake.Behaviour) {
				if n == other {
					b.PullErr = runtime.ErrNoPlatform
				}
				if spoiled && len(s.Command) > 1 {
					b.Ends, b.RunFor, b.ExitCode = true, time.Second, 1
				}
				return b
			}
		}
		for _, n := range c.Nodes {
			script(n)
		}
		j := peertest.Container("agent", "agent", 1)
		j.Type = api.GlobalJob
		c.Submit(c.Nodes[0], j)
		running := func(wanted int) {
			t.Helper()
			c.Within(2*time.Minute, "the job runs where it may", peertest.JobIs(c.Live(), "agent", func(j api.Job) bool {
				return j.Status.State == api.JobRunning && j.Status.Running == wanted && j.Status.Wanted == wanted
			}))
		}
		running(2)
		joined := c.Add(peertest.EightCPUs)
		script(joined)
		joined.Start()
		running(3)
		for _, n := range c.Nodes {
			if got, want := peertest.Runs("agent", n), 1; got != want && n != other || got != 0 && n == other {
				t.Errorf("%s runs %d tasks", n.Name, got)
			}
		}

		spoiled = true
		j.Command = []string{"run", "badly"}
		c.Did(c.Nodes[0].Agent.Put(t.Context(), j, api.WriteOptions{}))
		c.Within(2*time.Minute, "the job goes back",
			peertest.JobIs(c.Nodes[1:2], "agent", func(j api.Job) bool { return j.RolledBack != nil }))
		running(3)

		c.Refused(api.NotScalable)(c.Nodes[0].Agent.Scale(t.Context(), "agent", 5, api.WriteOptions{}))
	})
}
