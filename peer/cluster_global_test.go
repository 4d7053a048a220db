package peer_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A global job runs on each node, also on one that joins later, but not where its image does not exist.
// If a new version fails, all tasks get the earlier one again.
func TestClusterGlobalJob(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		spoiled, other := false, c.nodes[2]
		script := func(n *node) {
			n.engine.SetImage("agent", false)
			n.engine.Script = func(s runtime.Spec) (b fake.Behaviour) {
				if n == other {
					b.PullErr = runtime.ErrNoPlatform
				}
				if spoiled && len(s.Command) > 1 {
					b.Ends, b.RunFor, b.ExitCode = true, time.Second, 1
				}
				return b
			}
		}
		for _, n := range c.nodes {
			script(n)
		}
		j := container("agent", "agent", 1)
		j.Type = api.GlobalJob
		c.submit(c.nodes[0], j)
		running := func(wanted int) {
			t.Helper()
			c.within(2*time.Minute, "the job runs where it may", jobIs(c.live(), "agent", func(j api.Job) bool {
				return j.Status.State == api.JobRunning && j.Status.Running == wanted && j.Status.Wanted == wanted
			}))
		}
		running(2)
		joined := c.add(eightCPUs)
		script(joined)
		joined.start(false)
		running(3)
		for _, n := range c.nodes {
			if got, want := runs("agent", n), 1; got != want && n != other || got != 0 && n == other {
				t.Errorf("%s runs %d tasks", n.name, got)
			}
		}

		spoiled = true
		j.Command = []string{"run", "badly"}
		c.did(c.nodes[0].agent.Put(t.Context(), j, api.WriteOptions{}))
		c.within(2*time.Minute, "the job goes back", jobIs(c.nodes[1:2], "agent", func(j api.Job) bool { return j.RolledBack != nil }))
		running(3)

		c.refused(api.NotScalable)(c.nodes[0].agent.Scale(t.Context(), "agent", 5, api.WriteOptions{}))
	})
}
