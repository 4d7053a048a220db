package peer_test

import (
	"fmt"
	"testing"
	"time"
)

// A node that was always alone in its cluster is ready at once after a restart. A node that knows
// others first waits for them, even if none answers.
func TestClusterOfOneDoesNotWait(t *testing.T) {
	for nodes, want := range map[int]struct{ least, most time.Duration }{1: {0, time.Second}, 2: {9 * time.Second, 20 * time.Second}} {
		t.Run(fmt.Sprintf("%d nodes", nodes), func(t *testing.T) {
			inCluster(t, nodes, eightCPUs, func(t *testing.T, c *cluster) {
				// The node that starts again may not have web.0's last state on its disk.
				c.twice = true
				c.run(30*time.Second, service("web", 1))
				c.kill(c.nodes...)
				c.nodes[0].start(false)
				took := c.within(time.Minute, "the node is ready", ready(c.nodes[:1]))
				if took < want.least || took > want.most {
					t.Errorf("the node is ready after %v, want %v to %v", took, want.least, want.most)
				}
			})
		})
	}
}
