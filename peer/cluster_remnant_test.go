package peer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// Three of five machines are gone. A job with data that is updated to a version that crashes gets its earlier
// version again. A job without data may run well on nodes that are only out of reach, so it does not go back. It
// says why, and a user can take it back.
func TestClusterUpdateWithFewMembers(t *testing.T) {
	inClusterOf(t, "docker", 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: s.Env["X"] == "crash", ExitCode: 1}
		})
		for _, n := range c.nodes[2:] {
			c.crash(n)
		}
		left := c.nodes[:2]
		c.pass(30 * time.Second)
		web := database(2)
		web.Name, web.Volumes = "web", nil
		for _, j := range []api.Job{database(1), web} {
			c.want[j.Name] = j.Replicas
			c.did(left[0].agent.Submit(t.Context(), j, api.WriteOptions{}))
			c.settle(30*time.Second, left...)
		}
		c.pass(15 * time.Second)
		asked := left[1].agent
		for _, j := range []api.Job{database(1), web} {
			j.Env = map[string]string{"X": "crash"}
			c.did(asked.Put(t.Context(), j, api.WriteOptions{}))
		}
		c.within(time.Minute, "pg has its earlier form again, and web says why it does not", allOf(
			jobIs(left[1:], "pg", func(j api.Job) bool { return j.RolledBack != nil && j.Env["X"] == "" }),
			jobIs(left[1:], "web", func(j api.Job) bool {
				return j.RolledBack == nil && strings.Contains(j.Status.Reason, "only 2 of 5 members are alive: orch rollback web")
			}),
		))
		c.did(asked.Put(t.Context(), web, api.WriteOptions{}))
		c.settle(time.Minute, left...)
	})
}
