package peer_test

import (
	"os"
	"path/filepath"
	"testing/synctest"

	"github.com/exitae337/orchestergo/api/testkit"
)

// These functions change the network, and note that for the checks.

// split cuts all links between groups of nodes. The nodes in no group form one more group.
func (c *cluster) split(groups ...[]*node) {
	var sides [][]string
	for _, g := range groups {
		sides = append(sides, names(g))
	}
	c.twice = true
	c.net.Partition(sides...)
	c.links()
}

// cut cuts the link between two nodes in both directions.
func (c *cluster) cut(a, b *node) {
	c.twice = true
	c.net.Cut(a.name, b.name)
	c.links()
}

// cutOneWay makes the network lose what one node sends to another.
func (c *cluster) cutOneWay(from, to *node) {
	c.twice = true
	c.net.CutOneWay(from.name, to.name)
	c.links()
}

// mend restores the link between two nodes.
func (c *cluster) mend(a, b *node) {
	c.net.Mend(a.name, b.name)
	c.links()
}

// heal restores all links.
func (c *cluster) heal() {
	c.net.Heal()
	c.links()
}

// These functions change what nodes have on their disks.

// copyDisk returns the table as it is on the disk of n.
func (n *node) copyDisk() []byte {
	synctest.Wait() // until nothing writes to it
	return n.snapshot()
}

// startFrom starts an agent with a copy of its table made earlier. If disk is nil, the agent has
// lost everything but the node's key.
func (n *node) startFrom(disk []byte) {
	n.c.t.Helper()
	n.ended()
	n.c.twice = true // it may start an attempt again that it does not remember
	n.c.died(n)
	clear(n.c.complete[n])
	if disk != nil {
		n.restore(disk)
	} else {
		testkit.Must(n.c.t, os.RemoveAll(filepath.Join(n.path, "table.db")))
		testkit.Must(n.c.t, os.RemoveAll(filepath.Join(n.path, "peers.json")))
	}
	n.start(false)
}

// reapEnded notes which agents have ended because their nodes left the cluster.
func (c *cluster) reapEnded() {
	for _, n := range c.nodes {
		if n.agent != nil && n.agent.over() {
			n.agent = nil
			c.links()
		}
	}
}

// restartAll starts an agent on each node that has none.
func (c *cluster) restartAll() {
	for _, n := range c.nodes {
		if n.agent == nil {
			n.start(false)
		}
	}
}
