package peer_test

// This file tests anti-affinity groups. Package year has the cases with data.

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// inGroup returns a service of the group g.
func inGroup(name string, replicas int) api.Job {
	job := peertest.Service(name, replicas)
	job.Apart = "g"
	return job
}

// neverTogether runs a test, and then checks that no engine ever had containers of both a and b.
func neverTogether(t *testing.T, nodes int, test func(*testing.T, *peertest.Cluster)) {
	peertest.Test(t, peertest.Options{Nodes: nodes}, func(t *testing.T, c *peertest.Cluster) {
		test(t, c)

		for _, n := range c.Nodes {
			live := map[string]map[string]bool{"a": {}, "b": {}}
			for _, entry := range n.Engine.History() {
				if entry.Event == fake.Ended || entry.Event == fake.Gone {
					delete(live[entry.Labels.Job], entry.ID)
				} else if entry.Event == fake.Starting && live[entry.Labels.Job] != nil {
					live[entry.Labels.Job][entry.ID] = true
				}
				if len(live["a"]) > 0 && len(live["b"]) > 0 {
					t.Fatalf("%s has started %s beside the other job", n.Name, entry.Labels.Task())
				}
			}
		}
	})
}

// awaitGroupRefusal waits until the node says that the group keeps the task from starting or moving.
func awaitGroupRefusal(c *peertest.Cluster, n *peertest.Node, task string) {
	c.T.Helper()
	namesGroup := func(task api.Task) bool { return strings.Contains(task.Reason+task.Stays, "--apart g") }
	c.Within(2*time.Minute, "the group holds up "+task, peertest.TaskIs([]*peertest.Node{n}, task, namesGroup))
}

// runOnly runs the jobs while all other nodes are cordoned.
func runOnly(c *peertest.Cluster, n *peertest.Node, jobs ...api.Job) {
	c.T.Helper()
	for _, other := range c.Rest(n) {
		c.Did(other.Agent.CordonNode(c.T.Context(), other.Name))
	}
	c.Did(n.Agent.ResumeNode(c.T.Context(), n.Name))
	c.Run(time.Minute, jobs...)
}

func TestApartHoldsForConcurrentAuctions(t *testing.T) {
	neverTogether(t, 2, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("load", 1)) // so that both jobs prefer the same node
		errs := make(chan error)
		for i, name := range []string{"a", "b"} {
			go func() {
				_, err := c.Nodes[i].Agent.Submit(t.Context(), inGroup(name, 1), api.WriteOptions{})
				errs <- err
			}()
		}

		testkit.Must(t, <-errs)
		testkit.Must(t, <-errs)
		c.Within(time.Minute, "both run", peertest.AllOf(peertest.Running(1, "a", c.Nodes...), peertest.Running(1, "b", c.Nodes...)))
	})
}

func TestApartOnTwoNodes(t *testing.T) {
	peertest.Short(t)
	neverTogether(t, 2, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, inGroup("b", 1))
		a := inGroup("a", 2)
		a.Priority = 5
		c.Run(time.Minute, a)
		home, other := c.OwnerOf("a.0"), c.OwnerOf("b.0")

		began := c.Now()
		a.Command = []string{"run", "2"}
		c.Put(home, a, api.WriteOptions{})
		c.Within(time.Minute, "the update", c.StartsReach(began, 2))
		c.Settle(time.Minute, c.Nodes...)
		if low, _, _ := c.Extremes("a", began); low != 2 {
			t.Errorf("got as few as %d instances during the update, want 2", low)
		}
		c.NoStarts(90*time.Second, "the replicas cannot spread")

		c.Did(home.Agent.DrainNode(t.Context(), home.Name, api.Draining{}))
		awaitGroupRefusal(c, c.Coordinator(home, "a"), "a.0")
		c.Did(home.Agent.ResumeNode(t.Context(), home.Name))

		loss, err := other.Agent.NodeLoss(t.Context(), home.Name)
		testkit.Must(t, err)
		if got := loss.Tasks[0]; got.Fate != api.FateDown || !strings.Contains(got.Reason, "--apart g") {
			t.Errorf("got the forecast %+v, want the task to stay down because of its group", got)
		}

		// Neither a spare nor a higher priority gets the other node.
		c.Crash(home)
		awaitGroupRefusal(c, other, "a.0")
		c.Pass(3 * time.Minute)
		c.StopJob(other, "b")
		c.Within(15*time.Second, "a takes the free node", peertest.Running(2, "a", other))
	})
}

func TestApartKeepsTheNodeOfAFailedUpdate(t *testing.T) {
	neverTogether(t, 1, func(t *testing.T, c *peertest.Cluster) {
		node := c.Nodes[0]
		a := inGroup("a", 1)
		a.Update.Order = "stop-first"
		c.Run(time.Minute, a)
		c.Did(node.Agent.Submit(t.Context(), inGroup("b", 1), api.WriteOptions{}))
		awaitGroupRefusal(c, node, "b.0")
		c.Pass(30 * time.Second)

		c.Play(func(spec runtime.Spec) (behavior fake.Behaviour) {
			if spec.Command[0] == "typo" {
				behavior.StartErr = errors.New("no such file")
			}
			return behavior
		})
		a.Command = []string{"typo"}
		c.Put(node, a, api.WriteOptions{})
		c.Within(3*time.Minute, "the rollback", func() string {
			if job, err := node.Agent.Job(t.Context(), "a"); err != nil || job.RolledBack == nil {
				return "got no rollback"
			}
			return ""
		})
		c.Within(time.Minute, "a runs again", peertest.Running(1, "a", node))
	})
}

func TestApartHoldsWhenANodeReturns(t *testing.T) {
	neverTogether(t, 3, func(_ *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, inGroup("a", 1), inGroup("b", 1))
		home := c.OwnerOf("a.0")

		c.Split([]*peertest.Node{home})
		c.Within(time.Minute, "the majority replaces a", peertest.Running(1, "a", c.Rest(home)...))
		c.Pass(30 * time.Second)
		c.Heal()
		c.Settle(2*time.Minute, c.Nodes...)
	})
}

func TestApartRebalancesOneJobToAFreeNode(t *testing.T) {
	neverTogether(t, 3, func(t *testing.T, c *peertest.Cluster) {
		runOnly(c, c.Nodes[0], inGroup("a", 2))
		runOnly(c, c.Nodes[1], inGroup("b", 2))
		for _, n := range c.Nodes {
			c.Did(n.Agent.ResumeNode(t.Context(), n.Name))
		}
		c.Settle(time.Minute, c.Nodes...)

		moves, err := c.Nodes[0].Agent.PlanRebalance(t.Context(), api.RebalanceOptions{})
		testkit.Must(t, err)
		if len(moves) != 1 {
			t.Errorf("got the moves %+v, want one", moves)
		}

		c.Within(3*time.Minute, "one job spreads by itself", c.Exactly(1, c.Nodes[2:]))
		c.NoStarts(90*time.Second, "the other job has no node to spread to")
	})
}

func TestApartMakesRoomOnANodeWithoutTheGroup(t *testing.T) {
	neverTogether(t, 3, func(t *testing.T, c *peertest.Cluster) {
		runOnly(c, c.Nodes[0], inGroup("a", 1))
		c.Did(c.Nodes[0].Agent.CordonNode(t.Context(), "n0"))
		for _, n := range c.Nodes[1:] {
			c.Did(n.Agent.ResumeNode(t.Context(), n.Name))
		}
		c.Settle(time.Minute, c.Nodes...)
		web := peertest.Service("web", 2)
		web.Resources.CPUs = 3000
		c.Run(time.Minute, web)
		c.Did(c.Nodes[0].Agent.ResumeNode(t.Context(), "n0"))

		// Only the node of a has the capacity.
		b := inGroup("b", 1)
		b.Resources.CPUs = 6000
		c.Run(4*time.Minute, b)
	})
}

func TestApartBatchJobsTakeTurns(t *testing.T) {
	neverTogether(t, 1, func(_ *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		c.Play(func(runtime.Spec) fake.Behaviour { return fake.Behaviour{Ends: true, RunFor: time.Minute} })
		for _, name := range []string{"a", "b"} {
			job := peertest.Batch(name, 2)
			job.Apart = "g"
			c.Submit(n, job)
		}
		c.Within(140*time.Second, "both complete", peertest.AllOf(n.JobState("a", api.JobComplete), n.JobState("b", api.JobComplete)))
	})
}

func TestApartSeparatesRunningJobs(t *testing.T) {
	for mover, constraints := range map[string][]string{"b": nil, "a": {"node.name==n0"}} {
		t.Run(mover+" moves", func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
				n, free := c.Nodes[0], c.Nodes[1]
				a, b := peertest.Service("a", 1), inGroup("b", 1)
				a.Update.Order, b.Update.Order = api.StartFirst, api.StartFirst
				b.Constraints = constraints
				runOnly(c, n, a, b)
				hasAlert := func() bool {
					alerts, err := n.Agent.Alerts(t.Context())
					testkit.Must(t, err)
					return slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Kind == api.AlertNotApart && a.Job == mover })
				}

				began := c.Now()
				a.Apart = b.Apart
				c.Put(n, a, api.WriteOptions{})
				c.Within(time.Minute, "the alert", peertest.Is(hasAlert, true))

				c.Did(free.Agent.ResumeNode(t.Context(), free.Name))
				c.Within(time.Minute, "the move", peertest.AllOf(peertest.Running(1, mover, free), c.Settled, peertest.Is(hasAlert, false)))
				c.WantStarts(began, 1, "only one task moves")
				if low, _, _ := c.Extremes(mover, began); low != 1 {
					t.Errorf("got as few as %d instances during the move, want 1", low)
				}
			})
		})
	}
}

// Jobs that join a group share their node until a replacement is ready. Meanwhile, the old instance is all that serves.
func TestApartRestartsAnInstanceThatHasYetToMove(t *testing.T) {
	for fault, inject := range map[string]func(engine *fake.Driver, id string) bool{
		"crash":     func(engine *fake.Driver, id string) bool { return engine.Kill(id, 137) },
		"unhealthy": func(engine *fake.Driver, id string) bool { return engine.SetHealth(id, runtime.Unhealthy, "no answer") },
	} {
		t.Run(fault, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
				c.Play(func(spec runtime.Spec) fake.Behaviour {
					if spec.Command[0] == "slow" {
						return fake.Behaviour{HealthyAfter: time.Hour}
					}
					return fake.Behaviour{HealthyAfter: time.Second}
				})
				n, free := c.Nodes[0], c.Nodes[1]
				b := peertest.Service("b", 1)
				b.Update.Order = api.StartFirst
				runOnly(c, n, inGroup("a", 1), b)
				isHealthy := func(task api.Task) bool { return task.Health == string(runtime.Healthy) }
				c.Within(time.Minute, "b is healthy", peertest.TaskIs(c.Nodes, "b.0", isHealthy))
				old, err := n.Agent.Task(t.Context(), "b.0")
				testkit.Must(t, err)

				c.Did(free.Agent.ResumeNode(t.Context(), free.Name))
				c.Settle(time.Minute, c.Nodes...)
				b.Apart, b.Command = "g", []string{"slow"}
				c.Put(n, b, api.WriteOptions{})
				c.Within(time.Minute, "the replacement starts", peertest.Running(1, "b", free))

				began := c.Now()
				if !inject(n.Engine, old.ContainerID) {
					t.Fatal("got no old instance, want it to serve")
				}
				c.Within(10*time.Second, "the restart", peertest.AllOf(c.StartsReach(began, 1), peertest.Running(1, "b", n)))
			})
		})
	}
}

func TestApartEndsWithTheGroupAndTheProject(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		foreign := inGroup("shop-a", 1)
		foreign.Labels = map[string]string{api.LabelProject: "shop"}
		c.Run(time.Minute, inGroup("a", 1), foreign)

		planned, err := n.Agent.Plan(t.Context(), inGroup("b", 1), true, api.WriteOptions{})
		testkit.Must(t, err)
		if got := planned.Plan.Slots[0]; got.Node != "" || !strings.Contains(got.Reason, "runs a.0") {
			t.Errorf("got the plan %+v, want no node because of a.0", got)
		}

		c.Submit(n, inGroup("b", 1))
		awaitGroupRefusal(c, n, "b.0")
		c.Pass(5 * time.Minute)
		c.Put(n, peertest.Service("a", 1), api.WriteOptions{})
		c.Settle(15*time.Second, n)
	})
}
