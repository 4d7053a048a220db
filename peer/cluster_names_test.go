package peer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
)

// A user can name a node by its name, its id, its short id, or a prefix of its id that no other
// node shares.
func TestClusterNamesOfNodes(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		ask := c.nodes[0].agent
		for _, n := range c.nodes {
			tail := string(n.id)[8:]
			unique := 1
			for _, other := range c.nodes {
				for other != n && strings.HasPrefix(string(other.id)[8:], tail[:unique]) {
					unique++
				}
			}
			for _, name := range []string{n.name, string(n.id), n.id.Short(), tail[:unique], tail[:6], string(n.id)[:8] + tail[:unique]} {
				if got, err := ask.Node(t.Context(), name); err != nil || got.ID != n.id {
					t.Errorf("%q: got %s, %v; want %s", name, got.ID, err, n.id)
				}
			}
			if tasks, err := ask.Tasks(t.Context(), api.TaskFilter{Node: tail[:unique]}); err != nil || len(tasks) != 0 {
				t.Errorf("tasks of %q: got %v, %v", tail[:unique], tasks, err)
			}
		}
		for name, want := range map[string]api.Code{"": api.NodeNotFound, "12D3KooW": api.AmbiguousName, "n9": api.NodeNotFound, "-": api.NodeNotFound} {
			if _, err := ask.Node(t.Context(), name); api.CodeOf(err) != want {
				t.Errorf("%q: got %v, want %s", name, err, want)
			}
		}
	})
}

// A machine dies and is removed, and a new one gets its name.
func TestClusterNameOfARemovedNode(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		ask, dead := c.nodes[0].agent, c.nodes[2]
		c.crash(dead)
		c.pass(10 * time.Second)
		c.did(ask.RemoveNode(t.Context(), dead.name))
		heir := c.add(eightCPUs)
		heir.flags = func(cfg *peer.Config) { cfg.Name = dead.name }
		heir.start(false)
		c.within(time.Minute, "the name is that of the new node", nodeIs(c.nodes[:1], dead.name, func(n api.Node) bool { return n.ID == heir.id }))
	})
}
