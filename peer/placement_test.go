package peer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// An image exists only for the platform of one node. The others find that out once, and then take no
// tasks with it. All tasks soon run on the one node, since none of them has failed.
func TestClusterImageForOnePlatform(t *testing.T) {
	inClusterOf(t, "docker", 4, eightCPUs, func(t *testing.T, c *cluster) {
		fits := c.nodes[2]
		for _, n := range c.nodes {
			n.engine.SetImage("web", false)
			n.engine.Script = func(runtime.Spec) (b fake.Behaviour) {
				if n != fits {
					b.PullErr = runtime.ErrNoPlatform
				}
				return b
			}
		}
		j := container("web", "web", 4)
		c.run(15*time.Second, j)
		if got := runs("web", fits); got != j.Replicas {
			t.Errorf("%s runs %d tasks, want all %d", fits.name, got, j.Replicas)
		}
		j.Name, j.Replicas = "api", 1
		c.run(10*time.Second, j)
		refused := 0
		for _, b := range last(t, c.nodes[0], "api.0").Bids {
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
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		label := func(n *node, disk string) {
			c.did(c.nodes[0].agent.LabelNode(t.Context(), n.name, api.LabelChange{"disk": &disk}))
		}
		j := service("web", 2)
		j.Constraints = []string{"node.labels.disk==ssd"}
		c.submit(c.nodes[0], j)
		c.says("web.0", func(t api.Task) bool {
			return t.State == api.Pending && strings.Contains(t.Reason, "does not meet the constraint node.labels.disk==ssd (has no label disk)")
		})
		for _, n := range []*node{c.nodes[1], c.nodes[2]} {
			label(n, "ssd")
			c.within(15*time.Second, "both tasks run on "+n.name, running(2, "web", n))
			label(n, "hdd")
		}
		c.says("web.0", func(t api.Task) bool {
			return t.State == api.Running && strings.HasPrefix(t.Stays, "cannot move: ") && strings.Contains(t.Stays, "(has disk=hdd)")
		})
	})
}

// Two services need a GPU. Each has one of its own while there are two, and then they share one, as with docker run. A
// job that needs more than any node has waits.
func TestClusterGPUs(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		with := c.nodes[1:]
		for _, n := range with {
			n.flags = func(cfg *peer.Config) { cfg.GPUs = 1 }
			c.restart(n)
		}
		c.settle(time.Minute, c.nodes...)
		j := container("jellyfin", "web", 1)
		j.GPUs = api.GPUs{Count: api.AllGPUs}
		c.run(10*time.Second, j)
		j.Name, j.GPUs.Count = "immich", 1
		c.run(10*time.Second, j)
		for _, n := range with {
			if got := len(n.containers()); got != 1 {
				t.Errorf("%s runs %d services that need a GPU, want 1: %s", n.name, got, c.placement())
			}
		}
		c.crash(with[0])
		c.settle(2*time.Minute, c.nodes[0], with[1])
		if got := runs("jellyfin", with[1]) + runs("immich", with[1]); got != 2 {
			t.Errorf("the last node with a GPU runs %d of both services: %s", got, c.placement())
		}
		with[0].start(false)
		c.settle(time.Minute, c.nodes...)
		j.Name, j.GPUs.Count = "llm", 2
		c.submit(c.nodes[0], j)
		c.says("llm.0", func(t api.Task) bool {
			return t.State == api.Pending && strings.Contains(t.Reason, "has no GPU for containers") &&
				strings.Contains(t.Reason, "has 1 GPU for containers, and the job needs 2")
		})
	})
}

// A global job runs on each node, also on one that joins later, but not where its image does not exist.
// If a new version fails, all tasks get the earlier one again.
func TestClusterGlobalJob(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		spoiled, other := false, c.nodes[2]
		script := func(n *node) {
			n.engine.SetImage("agent", false)
			n.engine.Script = func(s runtime.Spec) (b fake.Behaviour) {
				if n == other {
					b.PullErr = runtime.ErrNoPlatform
				}
				if spoiled && len(s.Command) > 1 {
					b.Ends, b.RunFor, b.ExitCode = true, time.Second, 1
				}
				return b
			}
		}
		for _, n := range c.nodes {
			script(n)
		}
		j := container("agent", "agent", 1)
		j.Type = api.GlobalJob
		c.submit(c.nodes[0], j)
		running := func(wanted int) {
			t.Helper()
			c.within(2*time.Minute, "the job runs where it may", jobIs(c.live(), "agent", func(j api.Job) bool {
				return j.Status.State == api.JobRunning && j.Status.Running == wanted && j.Status.Wanted == wanted
			}))
		}
		running(2)
		joined := c.add(eightCPUs)
		script(joined)
		joined.start(false)
		running(3)
		for _, n := range c.nodes {
			if got, want := runs("agent", n), 1; got != want && n != other || got != 0 && n == other {
				t.Errorf("%s runs %d tasks", n.name, got)
			}
		}

		spoiled = true
		j.Command = []string{"run", "badly"}
		c.did(c.nodes[0].agent.Put(t.Context(), j, api.WriteOptions{}))
		c.within(2*time.Minute, "the job goes back", jobIs(c.nodes[1:2], "agent", func(j api.Job) bool { return j.RolledBack != nil }))
		running(3)

		c.refused(api.NotScalable)(c.nodes[0].agent.Scale(t.Context(), "agent", 5, api.WriteOptions{}))
	})
}
