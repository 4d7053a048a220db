package peer_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Each side of a partition runs all tasks. After the partition each task runs once, and none had to
// start for that.
func TestClusterPartition(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.submit(c.nodes[0], service("web", 6))
		left, right := c.cutOff(2)
		for _, side := range [][]*node{left, right} {
			if got := runs("web", side...); got != 6 {
				t.Errorf("%v run %d tasks, want 6", names(side), got)
			}
		}
		// After ten seconds, each side knows that later news comes from the other side.
		c.noStarts(10*time.Second, "during the partition")
		healed := c.now()
		c.heal()
		c.settle(time.Minute, c.nodes...)
		c.wantStarts(healed, 0, "after a partition in which each side ran all tasks")
		c.noStarts(time.Minute, "after the partition")
	})
}

// One machine of three loses its link, and each side replaces the tasks of the other. Afterwards the tasks that ran all along are
// the ones that stay, on both sides, also if that happens again. A task that then crashes starts again as any other.
func TestClusterTasksThatRanAllAlongStay(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		worker := service("worker", 3)
		worker.Update.Order = api.StopFirst
		c.run(time.Minute, service("web", 3), worker)
		containers := func() (ids []string) {
			for _, n := range c.nodes {
				for _, h := range n.containers() {
					ids = append(ids, n.name+" "+h.ID)
				}
			}
			slices.Sort(ids)
			return ids
		}
		want := containers()
		for _, away := range []*node{c.nodes[2], c.nodes[0], c.nodes[2]} {
			c.split([]*node{away})
			c.settle(time.Minute, away)
			c.settle(time.Minute, c.rest(away)...)
			c.pass(10 * time.Second)
			healed := c.now()
			c.heal()
			t.Logf("settled after %v", c.settle(time.Minute, c.nodes...))
			c.pass(10 * time.Second)
			c.wantStarts(healed, 0, "after the partition")
			if got := containers(); !slices.Equal(got, want) {
				t.Fatalf("after %s was cut off, these run: %q, want %q", away.name, got, want)
			}
		}
		owner, crashed := c.ownerOf("web.0"), c.now()
		owner.engine.Kill(owner.containers()[0].ID, 1)
		c.pass(time.Minute)
		c.settle(time.Minute, c.nodes...)
		c.wantStarts(crashed, 1, "after a task has crashed")
	})
}

// A person moves a task with data away from a node that is cut off. When that node is back, its instance stops.
func TestClusterMoveOutlastsPartition(t *testing.T) {
	inClusterOf(t, "docker", 4, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(time.Minute, database(1))
		away := c.ownerOf("pg.0")
		to := c.rest(away)[0]
		c.split([]*node{away})
		c.pass(30 * time.Second)
		c.did(to.agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: to.name}))
		c.settle(time.Minute, c.rest(away)...)
		healed := c.now()
		c.heal()
		c.settle(time.Minute, c.nodes...)
		if c.wantStarts(healed, 0, "after the partition"); runs("pg", to) != 1 {
			t.Errorf("the task runs on %s, want %s", c.ownerOf("pg.0").name, to.name)
		}
	})
}

// A job that one side of a partition removes is gone from both sides afterwards, even if the other
// side changed it meanwhile.
func TestClusterRemoveDuringPartition(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.submit(c.nodes[0], service("web", 4))
		c.submit(c.nodes[0], service("api", 2))
		left, right := c.cutOff(2)
		c.did(left[0].agent.Remove(t.Context(), "web", api.WriteOptions{}))
		c.did(right[0].agent.Scale(t.Context(), "web", 5, api.WriteOptions{}))
		c.did(right[1].agent.Restart(t.Context(), "web", api.WriteOptions{}))
		c.did(right[1].agent.Scale(t.Context(), "api", 3, api.WriteOptions{}))
		time.Sleep(10 * time.Second)
		c.heal()
		delete(c.want, "web")
		c.want["api"] = 3
		c.settle(time.Minute, c.nodes...)
		c.noStarts(10*time.Minute, "after the removal")
		c.refused(api.JobNotFound)(right[2].agent.Job(t.Context(), "web"))
		// The name can be used again, on every node.
		c.submit(right[2], service("web", 2))
		c.settle(10*time.Second, c.nodes...)
	})
}

// A node's agent is dead while a job is removed, and its tasks go on running. When the agent
// returns, they stop.
func TestClusterReturnsToARemovedJob(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 5))
		away := c.pick(func(n *node) bool { return runs("web", n) > 0 })
		c.kill(away)
		asked := c.rest(away)[0]
		c.remove(asked, "web")
		c.settle(30*time.Second, c.rest(away)...)
		if runs("web", away) == 0 {
			t.Fatal("the tasks of the dead agent have stopped, so the test would prove nothing")
		}
		time.Sleep(10 * time.Minute)
		back := c.now()
		away.start(false)
		c.settle(2*time.Minute, c.nodes...)
		c.wantStarts(back, 0, "after the agent returned")
	})
}

// Both sides of a partition change the same job. Afterwards all nodes have the same one of the two
// changes.
func TestClusterConflict(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.submit(c.nodes[0], service("web", 4))
		left, right := c.cutOff(2)
		c.did(left[0].agent.Scale(t.Context(), "web", 2, api.WriteOptions{}))
		c.did(right[0].agent.Scale(t.Context(), "web", 3, api.WriteOptions{}))
		time.Sleep(10 * time.Second)
		c.heal()
		c.within(time.Minute, "all nodes have the same change", func() string {
			for _, n := range c.nodes {
				j, err := n.agent.Job(t.Context(), "web")
				if err != nil {
					return err.Error()
				}
				if n == c.nodes[0] {
					c.want["web"] = j.Replicas
				} else if j.Replicas != c.want["web"] {
					return fmt.Sprintf("%s has %d replicas, n0 %d", n.name, j.Replicas, c.want["web"])
				}
			}
			return c.unsettled(c.nodes...)
		})
	})
}

// A coordinator is alive in gossip, but neither asks nor answers any node. Another node then takes
// over its jobs.
func TestClusterSilentCoordinator(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		mute := c.nodes[4]
		name := c.nameFor(mute)
		mute.agent.host.mute.Store(true)
		// The last two nodes of the ranking are the first to step in, without a random delay.
		for _, n := range c.ranked(name)[3:] {
			n.agent.State().Update(func(c *core.Core) { c.SetRandom(func() float64 { return 0 }) })
		}
		j := service(name, 3)
		// Each task fills a node, so the silent node can place at most one, on itself.
		j.Resources = eightCPUs
		begun := c.now()
		c.submit(c.nodes[0], j)
		took := c.within(25*time.Second, "three tasks run", func() string {
			if got := runs(name, c.nodes...); got < 3 {
				return fmt.Sprintf("%d tasks run: %s", got, c.why(c.nodes[0], name+".0"))
			}
			return ""
		})
		t.Logf("another node took over, and all tasks run, after %v", took)
		mute.agent.host.mute.Store(false)
		c.settle(30*time.Second, c.nodes...)
		t.Logf("tasks started: %v", c.starts(begun))
	})
}

// nameFor returns a name such that n will coordinate a job of that name.
func (c *cluster) nameFor(n *node) string {
	for i := 0; ; i++ {
		if name := fmt.Sprintf("job%d", i); c.ranked(name)[0] == n {
			return name
		}
	}
}

// ranked returns the nodes in the order in which they coordinate a job: each steps in if those
// before it cannot.
func (c *cluster) ranked(job string) (out []*node) {
	nodes := map[api.NodeID]*world.Node{}
	for _, m := range c.nodes {
		nodes[m.id] = &world.Node{ID: m.id, Alive: true, State: "ready"}
	}
	for _, id := range world.Ranks(job, api.FormatOne, nodes) {
		out = append(out, c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.id == id })])
	}
	return out
}
