package peer_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// Each side of a partition runs all tasks. After the partition each task runs once, and none had to
// start for that.
func TestClusterPartition(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Submit(c.Nodes[0], peertest.Service("web", 6))
		left, right := c.CutOff(2)
		for _, side := range [][]*peertest.Node{left, right} {
			if got := peertest.Runs("web", side...); got != 6 {
				t.Errorf("%v run %d tasks, want 6", peertest.Names(side), got)
			}
		}
		// After ten seconds, each side knows that later news comes from the other side.
		c.NoStarts(10*time.Second, "during the partition")
		healed := c.Now()
		c.Heal()
		c.Settle(time.Minute, c.Nodes...)
		c.WantStarts(healed, 0, "after a partition in which each side ran all tasks")
		c.NoStarts(time.Minute, "after the partition")
	})
}

// One machine of three loses its link, and each side replaces the tasks of the other. Afterwards the tasks that ran all along are
// the ones that stay, on both sides, also if that happens again. A task that then crashes starts again as any other.
func TestClusterTasksThatRanAllAlongStay(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		worker := peertest.Service("worker", 3)
		worker.Update.Order = api.StopFirst
		c.Run(time.Minute, peertest.Service("web", 3), worker)
		containers := func() (ids []string) {
			for _, n := range c.Nodes {
				for _, h := range n.Containers() {
					ids = append(ids, n.Name+" "+h.ID)
				}
			}
			slices.Sort(ids)
			return ids
		}
		want := containers()
		for _, away := range []*peertest.Node{c.Nodes[2], c.Nodes[0], c.Nodes[2]} {
			c.Split([]*peertest.Node{away})
			c.Settle(time.Minute, away)
			c.Settle(time.Minute, c.Rest(away)...)
			c.Pass(10 * time.Second)
			healed := c.Now()
			c.Heal()
			t.Logf("settled after %v", c.Settle(time.Minute, c.Nodes...))
			c.Pass(10 * time.Second)
			c.WantStarts(healed, 0, "after the partition")
			if got := containers(); !slices.Equal(got, want) {
				t.Fatalf("after %s was cut off, these run: %q, want %q", away.Name, got, want)
			}
		}
		owner, crashed := c.OwnerOf("web.0"), c.Now()
		owner.Engine.Kill(owner.Containers()[0].ID, 1)
		c.Pass(time.Minute)
		c.Settle(time.Minute, c.Nodes...)
		c.WantStarts(crashed, 1, "after a task has crashed")
	})
}

// A person moves a task with data away from a node that is cut off. When that node is back, its instance stops.
func TestClusterMoveOutlastsPartition(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Database(1))
		away := c.OwnerOf("pg.0")
		to := c.Rest(away)[0]
		c.Split([]*peertest.Node{away})
		c.Pass(30 * time.Second)
		c.Did(to.Agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: to.Name, WithoutData: true}))
		c.Settle(time.Minute, c.Rest(away)...)
		healed := c.Now()
		c.Heal()
		c.Settle(time.Minute, c.Nodes...)
		c.WantStarts(healed, 0, "after the partition")
		if peertest.Runs("pg", to) != 1 {
			t.Errorf("the task runs on %s, want %s", c.OwnerOf("pg.0").Name, to.Name)
		}
	})
}

// A job that the majority removes is gone from both sides of a partition afterwards, even if the other
// side changed it meanwhile.
func TestClusterRemoveDuringPartition(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Submit(c.Nodes[0], peertest.Service("web", 4))
		c.Submit(c.Nodes[0], peertest.Service("api", 2))
		left, right := c.CutOff(2)
		c.Did(right[0].Agent.Remove(t.Context(), "web", api.WriteOptions{}))
		c.Did(left[0].Agent.Scale(t.Context(), "web", 5, api.WriteOptions{}))
		c.Did(left[1].Agent.Restart(t.Context(), "web", api.WriteOptions{}))
		c.Did(right[1].Agent.Scale(t.Context(), "api", 3, api.WriteOptions{}))
		time.Sleep(10 * time.Second)
		c.Heal()
		delete(c.Want, "web")
		c.Want["api"] = 3
		c.Settle(time.Minute, c.Nodes...)

		// Both sides may have placed the new task of api. If it ends up beside another replica, it is spread again.
		settled := c.Now()
		c.Pass(3 * time.Minute)
		c.NoStarts(10*time.Minute, "after the removal")
		if got := startsOn(c, c.Nodes, settled, "web"); len(got) != 0 {
			t.Errorf("got the starts %q of the removed job, want none", got)
		}

		c.Refused(api.JobNotFound)(right[2].Agent.Job(t.Context(), "web"))
		// The name can be used again, on every node.
		c.Submit(right[2], peertest.Service("web", 2))
		c.Settle(10*time.Second, c.Nodes...)
	})
}

// A node's agent is dead while a job is removed, and its tasks go on running. When the agent
// returns, they stop.
func TestClusterReturnsToARemovedJob(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 5))
		away := c.Pick(func(n *peertest.Node) bool { return peertest.Runs("web", n) > 0 })
		c.Kill(away)
		asked := c.Rest(away)[0]
		c.RemoveJob(asked, "web")
		c.Settle(30*time.Second, c.Rest(away)...)
		if peertest.Runs("web", away) == 0 {
			t.Fatal("the tasks of the dead agent have stopped, so the test would prove nothing")
		}
		time.Sleep(10 * time.Minute)
		back := c.Now()
		away.Start()
		c.Settle(2*time.Minute, c.Nodes...)
		c.WantStarts(back, 0, "after the agent returned")
	})
}

// Both sides of a partition change the same job. Afterwards all nodes have the same one of the two
// changes.
func TestClusterConflict(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Submit(c.Nodes[0], peertest.Service("web", 4))
		left, right := c.CutOff(2)
		c.Did(left[0].Agent.Scale(t.Context(), "web", 2, api.WriteOptions{}))
		c.Did(right[0].Agent.Scale(t.Context(), "web", 3, api.WriteOptions{}))
		time.Sleep(10 * time.Second)
		c.Heal()
		c.Within(time.Minute, "all nodes have the same change", func() string {
			for _, n := range c.Nodes {
				j, err := n.Agent.Job(t.Context(), "web")
				if err != nil {
					return err.Error()
				}
				if n == c.Nodes[0] {
					c.Want["web"] = j.Replicas
				} else if j.Replicas != c.Want["web"] {
					return fmt.Sprintf("%s has %d replicas, n0 %d", n.Name, j.Replicas, c.Want["web"])
				}
			}
			return c.Unsettled(c.Nodes...)
		})
	})
}

// A coordinator is alive in gossip, but neither asks nor answers any node. Another node then takes
// over its jobs.
func TestClusterSilentCoordinator(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		mute := c.Nodes[4]
		name := nameFor(c, mute)
		mute.Agent.Mute(true)
		// The last two nodes of the ranking are the first to step in, without a random delay.
		for _, n := range ranked(c, name)[3:] {
			n.Agent.State().Update(func(c *core.Core) { c.SetRandom(func() float64 { return 0 }) })
		}
		j := peertest.Service(name, 3)
		// Each task fills a node, so the silent node can place at most one, on itself.
		j.Resources = peertest.EightCPUs
		begun := c.Now()
		c.Submit(c.Nodes[0], j)
		took := c.Within(28*time.Second, "three tasks run", func() string {
			if got := peertest.Runs(name, c.Nodes...); got < 3 {
				return fmt.Sprintf("%d tasks run: %s", got, c.Why(c.Nodes[0], name+".0"))
			}
			return ""
		})
		t.Logf("another node took over, and all tasks run, after %v", took)
		mute.Agent.Mute(false)
		c.Settle(30*time.Second, c.Nodes...)
		t.Logf("tasks started: %v", c.Starts(begun))
	})
}

// nameFor returns a name such that n will coordinate a job of that name.
func nameFor(c *peertest.Cluster, n *peertest.Node) string {
	for i := 0; ; i++ {
		if name := fmt.Sprintf("job%d", i); ranked(c, name)[0] == n {
			return name
		}
	}
}

// ranked returns the nodes in the order in which they coordinate a job: each steps in if those
// before it cannot.
func ranked(c *peertest.Cluster, job string) (out []*peertest.Node) {
	nodes := map[api.NodeID]*world.Node{}
	for _, m := range c.Nodes {
		nodes[m.ID] = &world.Node{ID: m.ID, Alive: true, State: "ready"}
	}
	for _, id := range world.Ranks(job, api.FormatOne, nodes) {
		out = append(out, c.Nodes[slices.IndexFunc(c.Nodes, func(n *peertest.Node) bool { return n.ID == id })])
	}
	return out
}
