package requests_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests cover the moves that need no command, on whole nodes.

func sized(name string, replicas int, cpus api.CPUs) api.Job {
	job := peertest.Service(name, replicas)
	job.Resources.CPUs = cpus * api.Core
	return job
}

// runAround runs jobs on all nodes but one.
func runAround(c *peertest.Cluster, without *peertest.Node, jobs ...api.Job) {
	c.Did(without.Agent.CordonNode(c.T.Context(), "self"))
	c.Run(time.Minute, jobs...)
	c.Did(without.Agent.ResumeNode(c.T.Context(), "self"))
	c.Pass(3 * time.Second)
}

// fragment gives each of three nodes two tasks of two CPUs, from the services a, b and c.
func fragment(c *peertest.Cluster, change func(*api.Job)) {
	for i, name := range []string{"a", "b", "c"} {
		job := sized(name, 2, 2)
		change(&job)
		runAround(c, c.Nodes[i], job)
	}
}

// wantApart checks that no replicas of the fragment's services share a node, and that both have run since a time.
func wantApart(c *peertest.Cluster, since time.Time) {
	c.T.Helper()
	for _, job := range []string{"a", "b", "c"} {
		stacked := slices.ContainsFunc(c.Nodes, func(n *peertest.Node) bool { return peertest.Runs(job, n) > 1 })
		if low, _, _ := c.Extremes(job, since); stacked || low == 0 || low == 1 {
			c.T.Errorf("%s: got at least %d instances, and now\n%s\nwant two, on different nodes", job, low, c.Placement())
		}
	}
}

func TestReplicasSpreadAfterMaintenance(t *testing.T) {
	for name, maintain := range map[string]func(*peertest.Cluster, *peertest.Node){
		"drain": func(c *peertest.Cluster, n *peertest.Node) {
			c.Did(n.Agent.DrainNode(c.T.Context(), "self", api.Draining{}))
			c.Within(3*time.Minute, "the node is empty", c.Exactly(0, []*peertest.Node{n}))
			c.Restart(n)
			c.Within(time.Minute, "the node is ready", peertest.Ready(c.Nodes))
			c.Did(n.Agent.ResumeNode(c.T.Context(), "self"))
		},
		"crash": func(c *peertest.Cluster, n *peertest.Node) {
			c.Crash(n)
			c.Pass(20 * time.Second)
			c.Settle(time.Minute, c.Rest(n)...)
			n.Start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				c.Script(fake.Behaviour{StartTakes: time.Second, StopTakes: time.Second})
				c.Run(time.Minute, sized("web", 3, 1), sized("api", 3, 1), sized("worker", 1, 3))
				for _, n := range c.Nodes {
					c.Pass(10 * time.Second)
					maintain(c, n)
				}

				begun := c.Now()
				apart := peertest.OnEach(c.Nodes, func(n *peertest.Node) string {
					return peertest.AllOf(peertest.Running(1, "web", n), peertest.Running(1, "api", n))()
				})
				t.Log("apart after", c.Within(90*time.Second, "the replicas are apart", apart))
				if low, high, _ := c.Extremes("web", begun); low != 3 || high != 4 {
					t.Errorf("got %d to %d instances of web, want 3 to 4", low, high)
				}
				c.NoStarts(2*time.Minute, "once the replicas are apart")
			})
		})
	}
}

func TestNothingMovesToAFlappingNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(_ *testing.T, c *peertest.Cluster) {
		flapping := runWithoutLast(c, sized("web", 3, 1), sized("api", 3, 1))
		for range 4 {
			c.Crash(flapping)
			c.NoStarts(30*time.Second, "while the node is down")
			flapping.Start()
			c.NoStarts(30*time.Second, "while the node is up")
		}
	})
}

func TestClusterMakesRoom(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{StartTakes: time.Second, StopTakes: 3 * time.Second})
		fragment(c, func(*api.Job) {})
		events := c.ReplayOf(c.Nodes[1])
		begun := c.Now()
		c.Submit(c.Nodes[0], sized("big", 1, 8))
		c.Says("big.0", func(task api.Task) bool { return task.ReasonCode == api.ReasonAwaitsRoom })

		// This service would prefer the node that is being emptied.
		c.Pass(3 * time.Second)
		c.Submit(c.Nodes[1], sized("late", 3, 1))
		t.Log("placed after", 3*time.Second+c.Settle(time.Minute, c.Nodes...))
		c.Pass(90 * time.Second)
		c.WantStarts(begun, 2+1+3, "two moves, and the new tasks")
		wantApart(c, begun)

		story, err := c.Nodes[2].Agent.Explain(t.Context(), "big.0")
		testkit.Must(t, err)
		moves := 0
		for _, message := range events.Has(api.EventTaskPlaced) {
			task, why, _ := strings.Cut(message, "@")
			if strings.Contains(why, "big.0") && strings.Contains(story.Tasks[0].Because, task) {
				moves++
			}
		}
		if moves != 2 {
			t.Errorf("got the events %q and the reason %q, want both to name two moves", events.Has(api.EventTaskPlaced), story.Tasks[0].Because)
		}
	})
}

func TestRebalanceMakesRoom(t *testing.T) {
	for name, change := range map[string]func(*api.Job){
		"opted out":       func(j *api.Job) { j.FailoverAfter = api.Duration(time.Second) },
		"higher priority": func(j *api.Job) { j.Priority = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				fragment(c, change)
				begun := c.Now()
				c.Submit(c.Nodes[0], sized("big", 1, 8))
				c.NoStarts(90*time.Second, "without a command")
				c.Says("big.0", func(task api.Task) bool {
					return task.ReasonCode == "" && strings.Contains(task.Reason, "orch rebalance")
				})

				if got := rebalance(c, c.Nodes[1], api.RebalanceOptions{}); len(got) != 2 || !strings.Contains(got[0].Reason, "big.0") {
					t.Errorf("got %+v, want two moves for big.0", got)
				}
				c.Settle(30*time.Second, c.Nodes...)
				wantApart(c, begun)
			})
		})
	}
}

func TestMakingRoomBacksOff(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		fragment(c, func(*api.Job) {})
		begun := c.Now()
		mended := begun.Add(150 * time.Second)
		c.Play(func(runtime.Spec) fake.Behaviour {
			if time.Now().Before(mended) {
				return fake.Behaviour{StartErr: errors.New("no such file")}
			}
			return fake.Behaviour{}
		})

		events := c.ReplayOf(c.Nodes[1])
		c.Submit(c.Nodes[0], sized("big", 1, 6))
		c.Pass(time.Until(mended))
		if got := events.Has(api.EventTaskFailed); len(got) != 2 {
			t.Errorf("got the failures %q, want one at once and one after a minute", got)
		}

		c.Settle(3*time.Minute, c.Nodes...)
		wantApart(c, begun)
	})
}

func TestRoomIsMadeBesideAFullDisk(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(_ *testing.T, c *peertest.Cluster) {
		c.Nodes[3].Agent.SetDisk(world.Disk{Free: 1 << 20, Size: 10 << 30})
		fragment(c, func(*api.Job) {})
		c.Submit(c.Nodes[0], sized("big", 1, 8))
		c.Within(time.Minute, "big runs", peertest.Running(1, "big", c.Nodes...))
	})
}
