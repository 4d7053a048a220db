package peer_test

import (
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests shut down the hosts of a replicated site.

// withSlowSite runs a site that needs 20 s to start, and then the test. An agent that stops announces a shutdown of its host.
func withSlowSite(t *testing.T, nodes, replicas int, test func(*testing.T, *peertest.Cluster)) {
	peertest.Test(t, peertest.Options{Nodes: nodes, Driver: "docker", OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Listens: []uint16{80}, StartTakes: time.Second, HealthyAfter: 20 * time.Second})
		c.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) {
			cfg.HostStops = func() bool { return true }
		})
		c.Pass(10 * time.Second)

		job := website()
		job.Replicas = replicas
		c.Submit(c.Nodes[0], job)
		c.Pass(30 * time.Second)
		test(t, c)
	})
}

func shutDownHost(n *peertest.Node) {
	n.Stop()
	for _, container := range n.Containers() {
		n.Engine.Kill(container.ID, 143)
	}
}

func countHealthy(nodes []*peertest.Node) (count int) {
	for _, n := range nodes {
		for _, container := range n.Containers() {
			if container.State == runtime.Running && container.Health == runtime.Healthy {
				count++
			}
		}
	}
	return count
}

func TestRollingReboot(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes, replicas int
	}{
		"two nodes":                {nodes: 2, replicas: 2},
		"three nodes":              {nodes: 3, replicas: 2},
		"more replicas than nodes": {nodes: 2, replicas: 5},
	} {
		t.Run(name, func(t *testing.T) {
			withSlowSite(t, tt.nodes, tt.replicas, func(t *testing.T, c *peertest.Cluster) {
				for _, n := range c.Nodes {
					shutDownHost(n)
					if countHealthy(c.Nodes) == 0 {
						t.Errorf("got no healthy task after the shutdown of %s, want one", n.Name)
					}

					c.Split([]*peertest.Node{n})
					c.Pass(15 * time.Second)
					c.Heal()
					n.Start()

					// An operator goes by the job's state, so it must not be "running" too early.
					reportsRunning := func(n *peertest.Node) bool { return n.JobState("web", api.JobRunning)() == "" }
					anyReportsRunning := func() bool { return slices.ContainsFunc(c.Nodes, reportsRunning) }
					c.Within(time.Minute, "the job runs", peertest.Is(anyReportsRunning, true))
					if got := countHealthy(c.Nodes); got != tt.replicas {
						t.Fatalf("got %d healthy tasks of a running job, want %d", got, tt.replicas)
					}
					c.Within(time.Minute, "the node is back", peertest.Ready(c.Nodes))
				}
			})
		})
	}
}

func TestShutdownSpareWaitsForEmptyNode(t *testing.T) {
	t.Run("late bid", func(t *testing.T) {
		withSlowSite(t, 3, 2, func(_ *testing.T, c *peertest.Cluster) {
			victim := c.OwnerOf("web.0")
			empty := c.Rest(victim, c.OwnerOf("web.1"))[0]
			empty.SetEngineFaults(peertest.EngineFaults{Delay: time.Second})
			empty.Agent.Intercept(auctions.BidProtocol, func(s network.Stream, serve network.StreamHandler) {
				time.Sleep(time.Second)
				serve(s)
			})

			shutDownHost(victim)
			c.Within(20*time.Second, "the spare runs there", peertest.Running(1, "web", empty))
		})
	})

	t.Run("still rebooting", func(t *testing.T) {
		withSlowSite(t, 3, 2, func(_ *testing.T, c *peertest.Cluster) {
			victim := c.OwnerOf("web.0")
			empty := c.Rest(victim, c.OwnerOf("web.1"))[0]
			shutDownHost(empty)
			shutDownHost(victim)
			c.NoStarts(5*time.Second, "while only the sibling's node is up")

			// The node has missed the shutdown. If it coordinates the job, it waits for the victim as after any boot.
			empty.Start()
			c.Within(2*time.Minute, "the task runs there", peertest.Running(1, "web", empty))
		})
	})
}

func TestShutdownSparesDoNotStack(t *testing.T) {
	for name, nodes := range map[string]int{"from one host": 1, "from two hosts": 2} {
		t.Run(name, func(t *testing.T) {
			withSlowSite(t, nodes, 2, func(_ *testing.T, c *peertest.Cluster) {
				survivor := c.Add(c.Nodes[0].Capacity)
				survivor.Start()
				c.Pass(15 * time.Second)
				for _, n := range c.Rest(survivor) {
					shutDownHost(n)
				}

				c.Within(3*time.Second, "one spare starts", peertest.Running(1, "web", survivor))
				c.Pass(40 * time.Second)
				c.Holds("the other task waits for its host", peertest.Running(1, "web", survivor))
				c.Within(time.Minute, "the wait ends", peertest.Running(2, "web", survivor))
			})
		})
	}
}
