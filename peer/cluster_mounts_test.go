package peer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// After a boot, the disk with the data of a task is mounted late. The task waits for it, also if its agent has
// restarted again meanwhile, or until a user says that the data are in the directory now.
func TestClusterWaitsForADisk(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		for _, n := range c.nodes {
			n.engine.Mount("/d", true)
		}
		c.run(30*time.Second, database(1))
		owner := c.ownerOf("pg.0")
		reboot := func() {
			c.crash(owner)
			owner.engine.Mount("/d", false)
			time.Sleep(5 * time.Second)
			owner.start(false)
			c.says("pg.0", func(t api.Task) bool {
				return t.State != api.Running && strings.Contains(t.Reason, "nothing is mounted at /d") && strings.Contains(t.Reason, "orch move pg.0 "+owner.name)
			})
			c.noStarts(time.Minute, "while the disk is not mounted")
		}
		reboot()
		owner.engine.Mount("/d", true)
		c.settle(time.Minute, c.nodes...)

		reboot()
		c.did(c.rest(owner)[0].agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: owner.name}))
		c.settle(time.Minute, c.nodes...)
		c.alone("pg", true)
	})
}
