package peer_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// areCurrent is met when the nodes are ready, and their views are current.
func areCurrent(nodes ...*peertest.Node) func() string {
	return func() string {
		for _, n := range nodes {
			if w := n.Agent.State().View(); w.CheckReady() != nil || !w.IsCaughtUp() {
				return n.Name + ": " + w.NotReady.String() + w.Stale.String()
			}
		}
		return ""
	}
}

// After all agents were killed, the first ones that return say for whom they wait, and place only new jobs.
func TestClusterReturnsOneByOne(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		first := c.Nodes[0]
		c.Run(time.Minute, peertest.Service("web", 6))
		c.Kill(c.Nodes...)
		killed := c.Now()
		first.Start()
		c.Pass(time.Minute)
		c.Nodes[1].Start()
		c.Pass(time.Minute)
		if got := c.Starts(killed); len(got) > 0 {
			t.Fatalf("got the starts %v, want none", got)
		}
		tasks, err := first.Agent.Tasks(t.Context(), api.TaskFilter{Job: "web"})
		testkit.Must(t, err)
		waiting := slices.DeleteFunc(tasks, func(task api.Task) bool { return task.State == api.Running })
		if len(waiting) != 2 {
			t.Errorf("got the waiting tasks %+v, want the two of n2", waiting)
		}
		for _, task := range waiting { // it is pending if n0 was killed before it had stored the placement, and else lost
			const want = "node n0 has just started and is waiting for n2 until"
			if !strings.Contains(task.Reason, want) || strings.Contains(task.Reason, "n1") {
				t.Errorf("%s has the reason %q, want %q, and nothing of n1", task.ID, task.Reason, want)
			}
		}
		c.Put(first, peertest.Service("new", 1), api.WriteOptions{})
		c.Within(5*time.Second, "a new job runs", first.JobState("new", api.JobRunning))
		c.Nodes[2].Start()
		c.Within(10*time.Second, "all have caught up", areCurrent(c.Nodes...))
		c.Settle(time.Minute, c.Nodes...)
		if got := c.Starts(killed); len(got) != 1 {
			t.Errorf("got the starts %v, want only that of the new job", got)
		}
	})
}

// The agents are killed a moment apart, so the last ones have accepted the tasks of the first, which still run.
func TestClusterHoldsReplacementsFromBeforeABoot(t *testing.T) {
	for name, returns := range map[string]bool{"the first returns": true, "it stays away": false} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				c.MayStartTwice = true // the kill cuts starts short
				c.Run(time.Minute, peertest.Service("web", 6))
				c.Pass(time.Minute)
				c.Script(fake.Behaviour{StartTakes: time.Minute})
				killed := c.Now()
				c.Kill(c.Nodes[2])
				c.Pass(3 * time.Second)
				c.WantStarts(killed, 2, "before the others are killed")
				c.Kill(c.Nodes[:2]...)
				c.Script(fake.Behaviour{})
				killed = c.Now()
				for _, n := range c.Nodes[:2] {
					n.Start()
					c.NoStarts(time.Minute, "while n2 is awaited")
				}
				want := 2
				if returns {
					c.Nodes[2].Start()
					want = 0
				}
				c.Pass(time.Minute)
				c.WantStarts(killed, want, "in the end")
				if !returns {
					c.Nodes[2].Start()
				}
				c.Settle(time.Minute, c.Nodes...)
			})
		})
	}
}

func TestClusterDoesNotWaitForAMemberThatIsOff(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		rest := c.Nodes[:2]
		c.Crash(c.Nodes[2])
		c.Pass(time.Minute)
		c.Restart(rest[0])
		c.Within(3*time.Second, "one agent has caught up", areCurrent(rest...))
		c.Kill(rest...)
		for _, n := range rest {
			n.Start()
		}
		c.Within(5*time.Second, "both agents have caught up", areCurrent(rest...))
	})
}
