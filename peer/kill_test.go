package peer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// Any node may die at any time. Its tasks start elsewhere within seconds, no other task moves, and
// nothing moves again when the node returns.
func TestClusterKillOne(t *testing.T) {
	victims := map[string]func(c *peertest.Cluster, asked *peertest.Node) *peertest.Node{
		"the one that was asked": func(_ *peertest.Cluster, asked *peertest.Node) *peertest.Node { return asked },
		"the coordinator":        func(c *peertest.Cluster, asked *peertest.Node) *peertest.Node { return c.Coordinator(asked, "web") },
		"one that runs tasks": func(c *peertest.Cluster, asked *peertest.Node) *peertest.Node {
			return c.Pick(func(n *peertest.Node) bool {
				return n != asked && peertest.Runs("web", n) > 0 && n != c.Coordinator(asked, "web")
			})
		},
	}
	for name, choose := range victims {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
				asked := c.Nodes[2]
				c.Submit(asked, peertest.Service("web", 6))
				c.Settle(10*time.Second, c.Nodes...)
				victim := choose(c, asked)
				lost := peertest.Runs("web", victim)
				killed := c.Now()
				c.Crash(victim)
				took := c.Settle(5*time.Second, c.Rest(victim)...)
				t.Logf("%d of 6 tasks were lost with %s, and run again after %v", lost, victim.Name, took)
				c.WantStarts(killed, lost, "after the node died")
				tasks, err := c.Rest(victim)[0].Agent.Tasks(t.Context(), api.TaskFilter{Job: "web"})
				if err != nil || len(tasks) != 6 {
					t.Errorf("got %d tasks, %v, want 6", len(tasks), err)
				}
				for _, task := range tasks {
					if moved, why := task.Epoch > 1, strings.HasPrefix(task.Reason, victim.Name+" failed"); moved != why {
						t.Errorf("the reason of %s is %q, want it to name the failure of %s exactly if the task moved", task.Attempt,
							task.Reason,
							victim.Name)
					}
				}
				back := c.Now()
				victim.Start()
				c.Settle(30*time.Second, c.Nodes...)
				c.NoStarts(30*time.Second, "after the node returned") // replicas spread only after a minute
				c.WantStarts(back, 0, "since the node returned")
			})
		})
	}
}

// After a coordinator dies, another node steps in for its jobs, and for a moment after it returns the
// two must agree on who is responsible. If a third node dies in that moment, its tasks are replaced
// as fast as usual.
func TestClusterKillBesideANewcomer(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 6))
		for since := time.Duration(0); since <= 2500*time.Millisecond; since += 250 * time.Millisecond {
			newcomer := c.Coordinator(c.Nodes[0], "web")
			c.Kill(newcomer)
			// After so many deaths, gossip takes longer to declare a node dead.
			c.Settle(time.Minute, c.Rest(newcomer)...)
			newcomer.Start()
			c.Within(10*time.Second, "all nodes see it ready", c.Seen(newcomer, func(n api.Node) bool { return n.Status == api.NodeReady }))
			c.Pass(since)
			victim := c.Pick(func(n *peertest.Node) bool { return n != newcomer && peertest.Runs("web", n) > 0 })
			c.Crash(victim)
			all := func() bool { return peertest.Runs("web", c.Rest(victim)...) >= 6 }
			if took := c.Within(10*time.Second, "6 tasks run", peertest.Is(all, true)); took > 2*time.Second {
				t.Errorf("a node died %v after the coordinator returned, and its tasks were replaced after %v, want 2s at most", since,
					took)
			}
			victim.Start()
			c.Settle(time.Minute, c.Nodes...)
			c.Pass(5 * time.Second)
		}
	})
}

// A node dies for good right after it acknowledged a job. The job still runs, because it is on the
// disks of other nodes.
func TestClusterAcknowledgedAndDead(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.MayStartTwice = true // a node can die before the others hear of its awards
		asked := c.Nodes[4]
		c.Submit(asked, peertest.Service("web", 6))
		c.Crash(asked)
		c.Settle(10*time.Second, c.Rest(asked)...)
		c.Submit(c.Nodes[3], peertest.Service("api", 2))
		c.Crash(c.Nodes[3])
		c.Settle(10*time.Second, c.Nodes[:3]...)
	})
}

// When four of five nodes die, the last one runs all tasks. It keeps them at first when the others return.
func TestClusterKillFourOfFive(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 6))
		killed := c.Now()
		c.Crash(c.Nodes[:4]...)
		// This takes longer, since no other node can confirm the deaths.
		took := c.Settle(3*time.Minute, c.Nodes[4])
		t.Logf("all 6 tasks run on one node %v after four died", took)
		if got := c.Starts(killed); len(got) > 6 {
			t.Errorf("tasks started: %v, want at most 6", got)
		}
		c.RestartAll()
		c.Settle(time.Minute, c.Nodes...)
		c.NoStarts(30*time.Second, "after four nodes returned")
	})
}

// With failover_after, tasks of a dead node start elsewhere only after that time. If only the agent
// died and it returns before, its tasks have run without a break.
func TestClusterFailoverAfter(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		j := peertest.Service("web", 6)
		j.FailoverAfter = api.Duration(30 * time.Second)
		c.Run(10*time.Second, j)
		before := c.Placement()
		victim := c.Pick(func(n *peertest.Node) bool { return peertest.Runs("web", n) > 0 })
		killed := c.Now()
		c.Kill(victim)
		time.Sleep(10 * time.Second)
		victim.Start()
		c.Settle(30*time.Second, c.Nodes...)
		time.Sleep(time.Minute)
		if got := c.Starts(killed); len(got) > 0 || c.Placement() != before {
			t.Errorf("tasks started: %v; before:\n%s\nafter:\n%s", got, before, c.Placement())
		}
		c.Crash(victim)
		lost := c.Now()
		c.Settle(40*time.Second, c.Rest(victim)...)
		for _, h := range c.History() {
			if h.At.After(lost) && h.Event == "starting" && h.At.Sub(lost) < 30*time.Second {
				t.Errorf("%s was started %v after the death, want at least 30s", h.Labels.Task(), h.At.Sub(lost))
			}
		}
	})
}

// An agent dies, but its tasks go on running. The other nodes cannot know that, so they replace the
// tasks at once. When the agent returns, the extra instances stop.
func TestClusterAgentDiesTasksLive(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 6))
		victim := c.Pick(func(n *peertest.Node) bool { return peertest.Runs("web", n) > 0 })
		killed := c.Now()
		lost := peertest.Runs("web", victim)
		c.Kill(victim)
		c.Settle(10*time.Second, c.Rest(victim)...)
		c.WantStarts(killed, lost, "after the agent died")
		victim.Start()
		c.Settle(30*time.Second, c.Nodes...)
		c.NoStarts(30*time.Second, "after the node returned")
	})
}

// An agent that is stopped asks the others to wait for it for a minute. If it returns in that time,
// no task moves. Otherwise its tasks start elsewhere.
func TestClusterGracefulRestart(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 6))
		before := c.Placement()
		victim := c.Pick(func(n *peertest.Node) bool { return peertest.Runs("web", n) > 0 })
		lost := peertest.Runs("web", victim)
		stopped := c.Now()
		victim.Stop()
		time.Sleep(50 * time.Second)
		victim.Start()
		c.Settle(30*time.Second, c.Nodes...)
		time.Sleep(time.Minute)
		if got := c.Starts(stopped); len(got) > 0 || c.Placement() != before {
			t.Errorf("tasks started: %v; before:\n%s\nafter:\n%s", got, before, c.Placement())
		}

		stopped = c.Now()
		victim.Stop()
		c.NoStarts(55*time.Second, "while the others wait for the node")
		took := c.Settle(30*time.Second, c.Rest(victim)...)
		c.WantStarts(stopped, lost, "after the others have waited in vain")
		t.Logf("the tasks moved %v after the stop", took+55*time.Second)
		victim.Start()
		c.Settle(30*time.Second, c.Nodes...)
		c.NoStarts(30*time.Second, "after the node returned late")
	})
}

// All machines lose power at once and start again one after the other. Each acknowledged job then
// runs once, and removed jobs do not run.
func TestClusterPowerCut(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Submit(c.Nodes[0], peertest.Service("web", 6))
		c.Submit(c.Nodes[1], peertest.Service("old", 3))
		c.Settle(10*time.Second, c.Nodes...)
		c.Submit(c.Nodes[2], peertest.Service("late", 2)) // acknowledged, but perhaps not yet placed
		c.RemoveJob(c.Nodes[3], "old")
		c.Crash(c.Nodes...)
		c.MayStartTwice = true // the first nodes do not see the others yet
		time.Sleep(5 * time.Minute)
		for i, n := range c.Nodes {
			time.Sleep(time.Duration(i) * 4 * time.Second)
			n.Start()
		}
		c.Settle(time.Minute, c.Nodes...)
		c.Pass(3 * time.Minute) // until replicas have spread to the last node
		c.NoStarts(2*time.Minute, "after all nodes started")
	})
}
