package peer_test

import (
	"os"
	"strings"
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
		c.submit(all[0], service("web", 6))
		c.settle(time.Minute, all...)
		twin, begun := c.copyOf(first), c.now()
		twin.start(false)
		for range 60 {
			c.pass(time.Second)
			if err := twin.agent.Ready(t.Context()); err == nil {
				t.Fatalf("%s is ready, though it is a copy of %s", twin.name, first.name)
			}
		}
		address, _ := first.agent.Addresses()
		if err := twin.agent.Ready(t.Context()); api.CodeOf(err) != api.NotReady || !strings.Contains(err.Error(), "another agent runs with this node's key at "+address) {
			t.Errorf("%s says %v, want the address of the original", twin.name, err)
		}
		if err := first.agent.Ready(t.Context()); err != nil {
			t.Errorf("the original, %s, says %v", first.name, err)
		}
		c.kill(twin)
		c.settle(2*time.Minute, all...)
		if got := c.starts(begun); len(got) > 0 {
			t.Errorf("tasks started since the copy was made: %v, want none", got)
		}
	})
}
