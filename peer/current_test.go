package peer_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// areCurrent is met when the nodes are ready, and their views are current.
func areCurrent(nodes ...*peertest.Node) func() string {
	return func() string {
		for _, n := range nodes {
			if w := n.Agent.State().View(); w.Ready() != nil || !w.IsCurrent() {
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
		const want = "waits to hear from n2 until"
		if err != nil || !slices.ContainsFunc(tasks, func(task api.Task) bool { return strings.Contains(task.Reason, want) }) {
			t.Errorf("got the tasks %+v, %v, want the reason %q", tasks, err, want)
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
