package peer_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Any node may die at any time. Its tasks start elsewhere within seconds, no other task moves, and
// nothing moves again when the node returns.
func TestClusterKillOne(t *testing.T) {
	victims := map[string]func(c *cluster, asked *node) *node{
		"the one that was asked": func(_ *cluster, asked *node) *node { return asked },
		"the coordinator":        func(c *cluster, asked *node) *node { return c.coordinator(asked, "web") },
		"one that runs tasks": func(c *cluster, asked *node) *node {
			return c.pick(func(n *node) bool { return n != asked && runs("web", n) > 0 && n != c.coordinator(asked, "web") })
		},
	}
	for name, choose := range victims {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
				asked := c.nodes[2]
				c.submit(asked, service("web", 6))
				c.settle(10*time.Second, c.nodes...)
				victim := choose(c, asked)
				lost := runs("web", victim)
				killed := c.now()
				c.crash(victim)
				took := c.settle(5*time.Second, c.rest(victim)...)
				t.Logf("%d of 6 tasks were lost with %s, and run again after %v", lost, victim.name, took)
				c.wantStarts(killed, lost, "after the node died")
				tasks, err := c.rest(victim)[0].agent.Tasks(t.Context(), api.TaskFilter{Job: "web"})
				if err != nil || len(tasks) != 6 {
					t.Errorf("got %d tasks, %v, want 6", len(tasks), err)
				}
				for _, task := range tasks {
					if moved, why := task.Epoch > 1, strings.HasPrefix(task.Reason, victim.name+" failed"); moved != why {
						t.Errorf("the reason of %s is %q, want it to name the failure of %s exactly if the task moved", task.Attempt, task.Reason,
							victim.name)
					}
				}
				back := c.now()
				victim.start(false)
				c.settle(30*time.Second, c.nodes...)
				c.noStarts(time.Minute, "after the node returned")
				c.wantStarts(back, 0, "since the node returned")
			})
		})
	}
}

// After a coordinator dies, another node steps in for its jobs, and for a moment after it returns the
// two must agree on who is responsible. If a third node dies in that moment, its tasks are replaced
// as fast as usual.
func TestClusterKillBesideANewcomer(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 6))
		for since := time.Duration(0); since <= 2500*time.Millisecond; since += 250 * time.Millisecond {
			newcomer := c.coordinator(c.nodes[0], "web")
			c.kill(newcomer)
			// After so many deaths, gossip takes longer to declare a node dead.
			c.settle(time.Minute, c.rest(newcomer)...)
			newcomer.start(false)
			c.within(10*time.Second, "all nodes see it ready", c.seen(newcomer, func(n api.Node) bool { return n.Status == api.NodeReady }))
			c.pass(since)
			victim := c.pick(func(n *node) bool { return n != newcomer && runs("web", n) > 0 })
			c.crash(victim)
			all := func() bool { return runs("web", c.rest(victim)...) >= 6 }
			if took := c.within(10*time.Second, "6 tasks run", is(all, true)); took > 2*time.Second {
				t.Errorf("a node died %v after the coordinator returned, and its tasks were replaced after %v, want 2s at most", since, took)
			}
			victim.start(false)
			c.settle(time.Minute, c.nodes...)
			c.pass(5 * time.Second)
		}
	})
}

// pick returns the first node for which ok returns true.
func (c *cluster) pick(ok func(*node) bool) *node {
	c.t.Helper()
	i := slices.IndexFunc(c.nodes, ok)
	if i < 0 {
		c.t.Fatal("no node meets the condition of the test")
	}
	return c.nodes[i]
}

// A node dies for good right after it acknowledged a job. The job still runs, because it is on the
// disks of other nodes.
func TestClusterAcknowledgedAndDead(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.twice = true // a node can die before the others hear of its awards
		asked := c.nodes[4]
		c.submit(asked, service("web", 6))
		c.crash(asked)
		c.settle(10*time.Second, c.rest(asked)...)
		c.submit(c.nodes[3], service("api", 2))
		c.crash(c.nodes[3])
		c.settle(10*time.Second, c.nodes[:3]...)
	})
}

// When four of five nodes die, the last one runs all tasks. It keeps them when the others return.
func TestClusterKillFourOfFive(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 6))
		killed := c.now()
		c.crash(c.nodes[:4]...)
		// This takes longer, since no other node can confirm the deaths.
		took := c.settle(3*time.Minute, c.nodes[4])
		t.Logf("all 6 tasks run on one node %v after four died", took)
		if got := c.starts(killed); len(got) > 6 {
			t.Errorf("tasks started: %v, want at most 6", got)
		}
		c.restartAll()
		c.settle(time.Minute, c.nodes...)
		c.noStarts(time.Minute, "after four nodes returned")
	})
}

// With failover_after, tasks of a dead node start elsewhere only after that time. If only the agent
// died and it returns before, its tasks have run without a break.
func TestClusterFailoverAfter(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		j := service("web", 6)
		j.FailoverAfter = api.Duration(30 * time.Second)
		c.run(10*time.Second, j)
		before := c.placement()
		victim := c.pick(func(n *node) bool { return runs("web", n) > 0 })
		killed := c.now()
		c.kill(victim)
		time.Sleep(10 * time.Second)
		victim.start(false)
		c.settle(30*time.Second, c.nodes...)
		time.Sleep(time.Minute)
		if got := c.starts(killed); len(got) > 0 || c.placement() != before {
			t.Errorf("tasks started: %v; before:\n%s\nafter:\n%s", got, before, c.placement())
		}
		c.crash(victim)
		lost := c.now()
		c.settle(40*time.Second, c.rest(victim)...)
		for _, h := range c.history() {
			if h.At.After(lost) && h.Event == "starting" && h.At.Sub(lost) < 30*time.Second {
				t.Errorf("%s was started %v after the death, want at least 30s", h.Labels.Task(), h.At.Sub(lost))
			}
		}
	})
}

// An agent dies, but its tasks go on running. The other nodes cannot know that, so they replace the
// tasks at once. When the agent returns, the extra instances stop.
func TestClusterAgentDiesTasksLive(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 6))
		victim := c.pick(func(n *node) bool { return runs("web", n) > 0 })
		killed := c.now()
		lost := runs("web", victim)
		c.kill(victim)
		c.settle(10*time.Second, c.rest(victim)...)
		c.wantStarts(killed, lost, "after the agent died")
		victim.start(false)
		c.settle(30*time.Second, c.nodes...)
		c.noStarts(time.Minute, "after the node returned")
	})
}

// An agent that is stopped asks the others to wait for it for a minute. If it returns in that time,
// no task moves. Otherwise its tasks start elsewhere.
func TestClusterGracefulRestart(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 6))
		before := c.placement()
		victim := c.pick(func(n *node) bool { return runs("web", n) > 0 })
		lost := runs("web", victim)
		stopped := c.now()
		victim.stop()
		time.Sleep(50 * time.Second)
		victim.start(false)
		c.settle(30*time.Second, c.nodes...)
		time.Sleep(time.Minute)
		if got := c.starts(stopped); len(got) > 0 || c.placement() != before {
			t.Errorf("tasks started: %v; before:\n%s\nafter:\n%s", got, before, c.placement())
		}

		stopped = c.now()
		victim.stop()
		c.noStarts(55*time.Second, "while the others wait for the node")
		took := c.settle(30*time.Second, c.rest(victim)...)
		c.wantStarts(stopped, lost, "after the others have waited in vain")
		t.Logf("the tasks moved %v after the stop", took+55*time.Second)
		victim.start(false)
		c.settle(30*time.Second, c.nodes...)
		c.noStarts(time.Minute, "after the node returned late")
	})
}

// All machines lose power at once and start again one after the other. Each acknowledged job then
// runs once, and removed jobs do not run.
func TestClusterPowerCut(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.submit(c.nodes[0], service("web", 6))
		c.submit(c.nodes[1], service("old", 3))
		c.settle(10*time.Second, c.nodes...)
		c.submit(c.nodes[2], service("late", 2)) // acknowledged, but perhaps not yet placed
		c.remove(c.nodes[3], "old")
		c.crash(c.nodes...)
		c.twice = true // the first nodes do not see the others yet
		time.Sleep(5 * time.Minute)
		for i, n := range c.nodes {
			time.Sleep(time.Duration(i) * 4 * time.Second)
			n.start(false)
		}
		c.settle(time.Minute, c.nodes...)
		c.noStarts(2*time.Minute, "after all nodes started")
	})
}
