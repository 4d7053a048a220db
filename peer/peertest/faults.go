package peertest

import (
	"os"
	"path/filepath"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
)

// Split cuts all links between groups of nodes. The nodes in no group form one more group.
func (c *Cluster) Split(groups ...[]*Node) {
	var sides [][]string
	for _, g := range groups {
		sides = append(sides, Names(g))
	}
	c.MayStartTwice = true
	c.Net.Partition(sides...)
	c.links()
}

// Cut cuts the link between two nodes in both directions.
func (c *Cluster) Cut(a, b *Node) {
	c.MayStartTwice = true
	c.Net.Cut(a.Name, b.Name)
	c.links()
}

// CutOneWay makes the network lose what one node sends to another.
func (c *Cluster) CutOneWay(from, to *Node) {
	c.MayStartTwice = true
	c.Net.CutOneWay(from.Name, to.Name)
	c.links()
}

// Mend restores the link between two nodes.
func (c *Cluster) Mend(a, b *Node) {
	c.Net.Mend(a.Name, b.Name)
	c.links()
}

// Heal restores all links.
func (c *Cluster) Heal() {
	c.Net.Heal()
	c.links()
}

// CopyTable returns the table as it is on the disk of n.
func (n *Node) CopyTable() []byte {
	synctest.Wait() // until nothing writes to it
	return n.readTable()
}

// StartFrom starts an agent with a copy of its table made earlier. If disk is nil, the agent has
// lost everything but the node's key.
func (n *Node) StartFrom(disk []byte) {
	n.Cluster.T.Helper()
	n.Wait()
	n.Cluster.MayStartTwice = true // it may start an attempt again that it does not remember
	n.Cluster.died(n)
	clear(n.Cluster.complete[n])
	if disk != nil {
		n.WriteTable(disk)
	} else {
		testkit.Must(n.Cluster.T, os.RemoveAll(filepath.Join(n.DataDir, "table.db")))
		testkit.Must(n.Cluster.T, os.RemoveAll(filepath.Join(n.DataDir, "peers.json")))
	}
	n.Start()
}

// CutOff cuts off the first n nodes, and waits until both sides run all that is wanted.
func (c *Cluster) CutOff(n int) (left, right []*Node) {
	c.T.Helper()
	c.Settle(10*time.Second, c.Nodes...)
	left, right = c.Nodes[:n], c.Nodes[n:]
	c.Split(left)
	c.Settle(time.Minute, left...)
	c.Settle(time.Minute, right...)
	return left, right
}

// DamageTable stops the agent of n, and changes its table. It returns what the file has afterwards.
func (n *Node) DamageTable(how func([]byte) []byte) []byte {
	n.Cluster.T.Helper()
	n.Stop()
	n.Cluster.MayStartTwice = true
	n.Cluster.died(n)
	left := how(n.readTable())
	if left == nil {
		testkit.Must(n.Cluster.T, os.Remove(filepath.Join(n.DataDir, "table.db")))
	} else {
		n.WriteTable(left)
	}
	return left
}

// CopyOf adds a machine whose data directory is a copy of that of n. Its engine has no containers.
func (c *Cluster) CopyOf(n *Node) *Node {
	c.T.Helper()
	clone := c.Add(n.Capacity)
	synctest.Wait() // until nothing writes to the directory
	testkit.Must(c.T, os.RemoveAll(clone.DataDir))
	testkit.Must(c.T, os.CopyFS(clone.DataDir, os.DirFS(n.DataDir)))
	clone.ID = n.ID
	clone.installEngine()
	clone.Configure = func(cfg *peer.Config) { cfg.Name, cfg.Seeds = n.Name, nil }
	return clone
}
