package peer_test

import (
	"os"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

// copyOf adds a machine whose data directory is a copy of that of n.
func (c *cluster) copyOf(n *node) *node {
	c.t.Helper()
	twin := c.add(n.room)
	testkit.Must(c.t, os.RemoveAll(twin.path))
	testkit.Must(c.t, os.CopyFS(twin.path, os.DirFS(n.path)))
	twin.id = n.id
	return twin
}

// A node's data directory was copied to another machine while the node runs. The agent on the copy
// does not become ready, and says why. The cluster and its tasks are not disturbed.
func TestClusterCopiedDirectory(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		all, first := c.nodes, c.nodes[2]
		c.run(time.Minute, service("web", 6))
		twin, begun := c.copyOf(first), c.now()
		twin.start(false)
		for range 60 {
			c.pass(time.Second)
			if err := twin.agent.Ready(t.Context()); err == nil {
				t.Fatalf("%s is ready, though it is a copy of %s", twin.name, first.name)
			}
		}
		address, _ := first.agent.Addresses()
		c.refused(api.NotReady, "another agent runs with this node's key at "+address)(nil, twin.agent.Ready(t.Context()))
		c.holds("the original is still ready", ready([]*node{first}))
		c.kill(twin)
		c.settle(2*time.Minute, all...)
		c.wantStarts(begun, 0, "since the copy was made")
	})
}
