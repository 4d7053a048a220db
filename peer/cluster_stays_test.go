package peer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A task has to move or to be replaced, but no node can take it. It goes on running where it is,
// and every node says why. If the task is not what the job asks for, the job's status says so too.
func TestClusterSaysWhatStays(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		const none = ""
		says := func(what, stays, reason string) {
			t.Helper()
			begins := func(got, want string) bool { return strings.HasPrefix(got, want) && (want != none || got == none) }
			c.within(30*time.Second, what, allOf(
				taskIs(c.nodes, "web.0", func(task api.Task) bool { return begins(task.Stays, stays) }),
				onEach(c.nodes, func(n *node) string {
					if jobs, err := n.agent.Jobs(t.Context()); err != nil || len(jobs) != 1 || !begins(jobs[0].Status.Reason, reason) {
						return fmt.Sprintf("the jobs are %+v, %v; want %q", jobs, err, reason)
					}
					return ""
				}),
			))
		}
		j := service("web", 1)
		j.Resources.CPUs = 6000
		c.run(30*time.Second, j)
		owner := c.ownerOf("web.0")
		for _, n := range c.rest(owner) {
			c.did(n.agent.CordonNode(t.Context(), "self"))
		}
		says("no node reports a problem before the drain", none, none)
		c.did(owner.agent.DrainNode(t.Context(), "self", api.Draining{}))
		// The job has no problem, since the task runs as specified.
		says("all nodes say that the task cannot move", "cannot move: ", none)
		c.did(owner.agent.ResumeNode(t.Context(), "self"))
		says("no node reports a problem after the resume", none, none)

		large := j
		large.Resources.Memory = 64 << 30
		c.did(owner.agent.Put(t.Context(), large, api.WriteOptions{}))
		says("all nodes say that the task cannot be replaced", "cannot be replaced: needs ", "web.0 cannot be replaced: needs ")
		if task, err := owner.agent.Task(t.Context(), "web.0"); err != nil || task.Epoch != 1 || task.State != api.Running || task.Resources != j.Resources {
			t.Errorf("the task is %+v, %v; want the old version running", task, err)
		}
		c.did(owner.agent.Put(t.Context(), j, api.WriteOptions{}))
		says("no node reports a problem after the change was undone", none, none)
	})
}
