package loop_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A node whose container engine hangs soon gets no new tasks. After a while its tasks start
// elsewhere too. When the engine answers again, the extra instances stop.
func TestClusterEngineHangs(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 10))
		bad := c.Nodes[2]
		had := peertest.Runs("web", bad)
		bad.SetEngineFaults(peertest.EngineFaults{Hangs: true})
		c.Submit(c.Nodes[2], peertest.Service("api", 10))
		took := c.Within(3*time.Minute, "ten tasks of api run", peertest.Running(10, "api", c.Nodes...))
		t.Logf("api was placed on the other nodes in %v", took)
		took = c.Within(3*time.Minute, "the tasks of web run elsewhere", peertest.Running(10, "web", c.Rest(bad)...))
		t.Logf("%d tasks were moved in %v", had, took)
		c.Pass(30 * time.Second)
		bad.SetEngineFaults(peertest.EngineFaults{})
		c.Settle(time.Minute, c.Nodes...)
		c.Pass(30 * time.Second)
		c.QuietAfterMoves(time.Minute, "after the engine answers again")
	})
}

// On two nodes every start fails, so a job runs on the others. A job whose tasks take longer to
// start than it allows does not run, until the engines are faster again.
func TestClusterEnginesFail(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		for _, n := range c.Nodes[:2] {
			n.SetEngineFaults(peertest.EngineFaults{Takes: time.Second, StartErr: errors.New("no space left on device")})
		}
		took := c.Run(2*time.Minute, peertest.Service("web", 10))
		t.Logf("the job was placed on the other nodes in %v", took)
		if got := peertest.Runs("web", c.Nodes[:2]...); got > 0 {
			t.Errorf("%d tasks run on nodes where every start fails", got)
		}
		slow := peertest.Service("slow", 4)
		slow.StartTimeout = api.Duration(10 * time.Second)
		c.Slow(15 * time.Second)
		c.Submit(c.Nodes[1], slow)
		c.Pass(90 * time.Second)
		if got := peertest.Runs("slow", c.Nodes...); got > 0 {
			t.Errorf("%d tasks run although they take too long to start", got)
		}
		c.Slow(0)
		took = c.Settle(10*time.Minute, c.Nodes...)
		t.Logf("the slow job runs %v after the engines work again", took)
		c.QuietAfterMoves(time.Minute, "after the engines work again")
	})
}

// Agents are killed while their engines start and stop tasks slowly, and start again soon. In the
// end each task runs once.
func TestClusterKillWhileStarting(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Slow(5 * time.Second)
		c.MayStartTwice = true // a node can die before the others learn what it has accepted
		for i := range 8 {
			c.Submit(c.Nodes[i%5], peertest.Service(fmt.Sprintf("job%d", i), 3))
			c.Pass(time.Duration(i) * time.Second)
			n := c.Nodes[(i*3)%5]
			c.Kill(n)
			c.Pass(time.Duration(i%4) * time.Second)
			n.Start()
			c.Pass(3 * time.Second)
		}
		c.Settle(2*time.Minute, c.Nodes...)
		c.Pass(40 * time.Second)
		c.QuietAfterMoves(time.Minute, "after the kills")
		c.Settle(time.Second, c.Nodes...)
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
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{})
		c.Run(30*time.Second, peertest.Database(1))
		owner := c.OwnerOf("pg.0")
		others := c.Rest(owner)
		web := peertest.Container("web", "nginx", 1)
		web.Constraints = []string{"node.id==" + string(owner.ID)}
		c.Submit(others[0], web)
		c.Settle(30*time.Second, c.Nodes...)
		web.Constraints = nil
		c.Did(others[0].Agent.Put(t.Context(), web, api.WriteOptions{}))
		c.Settle(30*time.Second, c.Nodes...)

		owner.SetEngineFaults(peertest.EngineFaults{Hangs: true})
		c.MayStartTwice = true // the old instance of web goes on
		asked := c.Nodes
		if restarts {
			c.Kill(owner)
			c.Pass(time.Second)
			owner.Start()
			asked = others // the other one is not ready before it knows its containers
		}
		c.Says("pg.0", func(t api.Task) bool {
			return t.State == api.Running && strings.Contains(t.Unknown, "Docker on "+owner.Name+" has not responded for") &&
				strings.Contains(t.Reason, t.Unknown)
		})
		c.Holds("pg is degraded, and says why", peertest.JobIs(asked, "pg", func(j api.Job) bool {
			return j.Status.State == api.JobDegraded && strings.Contains(j.Status.Reason, "pg.0: Docker on "+owner.Name)
		}))
		c.Holds("its node cannot use docker, and says why", peertest.NodeIs(asked, owner.Name, func(n api.Node) bool {
			return len(n.Unusable) == 1 && strings.HasPrefix(n.Reason, "docker: ")
		}))
		c.Pass(time.Minute)
		c.Says("web.0", func(t api.Task) bool { return t.State == api.Running && t.Node != owner.ID && t.Unknown == "" })

		c.Did(others[0].Agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: others[0].Name}))
		c.NoStarts(time.Minute, "while the old copy may still write")
		c.Says("pg.0", func(t api.Task) bool { return t.Node == owner.ID && t.Unknown != "" })
		owner.SetEngineFaults(peertest.EngineFaults{})
		c.Says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == others[0].ID && t.Unknown == "" })
		c.Settle(time.Minute, c.Nodes...)
		runsAlone(c, "pg", false)
	})
}
