package peer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// The engine of a node hangs while its agent lives. All nodes say that nothing is known of its tasks, and why.
// A task without data starts elsewhere. One with data does not, even if a user moves it, until the engine
// answers or its machine dies.
func TestClusterUnknownTasks(t *testing.T) {
	for _, restarts := range []bool{false, true} { // the agent, while its engine hangs
		t.Run(fmt.Sprintf("restarts=%t", restarts), func(t *testing.T) { clusterUnknownTasks(t, restarts) })
	}
}

func clusterUnknownTasks(t *testing.T, restarts bool) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{})
		c.run(30*time.Second, database(1))
		owner := c.ownerOf("pg.0")
		others := c.rest(owner)
		web := container("web", "nginx", 1)
		web.Constraints = []string{"node.id==" + string(owner.id)}
		c.submit(others[0], web)
		c.settle(30*time.Second, c.nodes...)
		web.Constraints = nil
		c.did(others[0].agent.Put(t.Context(), web, api.WriteOptions{}))
		c.settle(30*time.Second, c.nodes...)

		owner.mood.set(true, 0, nil)
		c.twice = true // the old copy of web goes on
		asked := c.nodes
		if restarts {
			c.kill(owner)
			c.pass(time.Second)
			owner.start(false)
			asked = others // the other one is not ready before it knows its containers
		}
		c.says("pg.0", func(t api.Task) bool {
			return t.State == api.Running && strings.Contains(t.Unknown, "Docker on "+owner.name+" has not answered for") && strings.Contains(t.Reason, t.Unknown)
		})
		c.holds("pg is degraded, and says why", jobIs(asked, "pg", func(j api.Job) bool {
			return j.Status.State == api.JobDegraded && strings.Contains(j.Status.Reason, "pg.0: Docker on "+owner.name)
		}))
		c.holds("its node cannot use docker, and says why", nodeIs(asked, owner.name, func(n api.Node) bool {
			return len(n.Unusable) == 1 && strings.HasPrefix(n.Reason, "docker: ")
		}))
		c.pass(time.Minute)
		c.says("web.0", func(t api.Task) bool { return t.State == api.Running && t.Node != owner.id && t.Unknown == "" })

		c.did(others[0].agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: others[0].name}))
		c.noStarts(time.Minute, "while the old copy may still write")
		c.says("pg.0", func(t api.Task) bool { return t.Node == owner.id && t.Unknown != "" })
		owner.mood.set(false, 0, nil)
		c.says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == others[0].id && t.Unknown == "" })
		c.settle(time.Minute, c.nodes...)
		c.alone("pg", false)
	})
}
