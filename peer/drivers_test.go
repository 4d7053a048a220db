package peer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A node whose container engine hangs soon gets no new tasks. After a while its tasks start
// elsewhere too. When the engine answers again, the extra instances stop.
func TestClusterEngineHangs(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 10))
		bad := c.nodes[2]
		had := runs("web", bad)
		bad.mood.set(true, 0, nil)
		c.submit(c.nodes[2], service("api", 10))
		took := c.within(3*time.Minute, "ten tasks of api run", running(10, "api", c.nodes...))
		t.Logf("api was placed on the other nodes in %v", took)
		took = c.within(3*time.Minute, "the tasks of web run elsewhere", running(10, "web", c.rest(bad)...))
		t.Logf("%d tasks were moved in %v", had, took)
		c.pass(30 * time.Second)
		bad.mood.set(false, 0, nil)
		c.settle(time.Minute, c.nodes...)
		c.pass(30 * time.Second)
		c.quiet(time.Minute, "after the engine answers again")
	})
}

// On two nodes every start fails, so a job runs on the others. A job whose tasks take longer to
// start than it allows does not run, until the engines are faster again.
func TestClusterEnginesFail(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		for _, n := range c.nodes[:2] {
			n.mood.set(false, time.Second, errNoSpace)
		}
		took := c.run(2*time.Minute, service("web", 10))
		t.Logf("the job was placed on the other nodes in %v", took)
		if got := runs("web", c.nodes[:2]...); got > 0 {
			t.Errorf("%d tasks run on nodes where every start fails", got)
		}
		slow := service("slow", 4)
		slow.StartTimeout = api.Duration(10 * time.Second)
		c.slow(15 * time.Second)
		c.submit(c.nodes[1], slow)
		c.pass(90 * time.Second)
		if got := runs("slow", c.nodes...); got > 0 {
			t.Errorf("%d tasks run although they take too long to start", got)
		}
		c.slow(0)
		took = c.settle(10*time.Minute, c.nodes...)
		t.Logf("the slow job runs %v after the engines work again", took)
		c.quiet(time.Minute, "after the engines work again")
	})
}

// Agents are killed while their engines start and stop tasks slowly, and start again soon. In the
// end each task runs once.
func TestClusterKillWhileStarting(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.slow(5 * time.Second)
		c.twice = true // a node can die before the others learn what it has accepted
		for i := range 8 {
			c.submit(c.nodes[i%5], service(fmt.Sprintf("job%d", i), 3))
			c.pass(time.Duration(i) * time.Second)
			n := c.nodes[(i*3)%5]
			c.kill(n)
			c.pass(time.Duration(i%4) * time.Second)
			n.start(false)
			c.pass(3 * time.Second)
		}
		c.settle(2*time.Minute, c.nodes...)
		c.pass(40 * time.Second)
		c.settle(time.Second, c.nodes...)
		c.quiet(time.Minute, "after the kills")
	})
}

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
		c.twice = true // the old instance of web goes on
		asked := c.nodes
		if restarts {
			c.kill(owner)
			c.pass(time.Second)
			owner.start(false)
			asked = others // the other one is not ready before it knows its containers
		}
		c.says("pg.0", func(t api.Task) bool {
			return t.State == api.Running && strings.Contains(t.Unknown, "Docker on "+owner.name+" has not answered for") &&
				strings.Contains(t.Reason, t.Unknown)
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
