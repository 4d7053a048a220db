package peer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A node whose container engine hangs soon gets no new tasks. After a while its tasks start
// elsewhere too. When the engine answers again, the extra copies stop.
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
