package peer_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// damages are things that happen to the file of a table. Each returns what is left of it, or nil.
var damages = map[string]func([]byte) []byte{
	"it is zeroed":       func(b []byte) []byte { return make([]byte, len(b)) },
	"it is empty":        func([]byte) []byte { return []byte{} },
	"it is gone":         func([]byte) []byte { return nil },
	"jobs have bad bits": func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(`"j/`), []byte(`"J/`)) },
}

// zeroHead zeroes the pages without which the file cannot be opened.
func zeroHead(b []byte) []byte {
	return append(make([]byte, 2*os.Getpagesize()), b[2*os.Getpagesize():]...)
}

// The tables of all nodes are damaged. The containers stay, also over another restart. A person follows the advice: one job is
// created again, and the containers of the other one go when the note is deleted.
func TestClusterAllTablesLost(t *testing.T) {
	for name, how := range damages {
		for _, size := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s on %d", name, size), func(t *testing.T) {
				peertest.Test(t, peertest.Options{Nodes: size}, func(t *testing.T, c *peertest.Cluster) {
					c.Run(time.Minute, peertest.Service("web", size))
					c.Run(time.Minute, peertest.Service("old", size))
					for _, n := range c.Nodes {
						n.DamageTable(how)
					}
					for range 2 {
						c.RestartAll()
						c.Pass(3 * time.Minute)
						c.Holds("the nodes are ready, and all containers run",
							peertest.AllOf(peertest.Ready(c.Nodes), peertest.Running(size, "web", c.Nodes...),
								peertest.Running(size, "old", c.Nodes...)))
						for _, n := range c.Nodes {
							c.Holds("all nodes say so",
								peertest.AllOf(peertest.Alarmed(c.Nodes, n, "table_lost", "Containers and volumes are left untouched"),
									peertest.Alarmed([]*peertest.Node{n}, n, "table_lost", "delete "+n.DataDir+"/table.lost")))
						}
						c.Holds("there is an event", peertest.HasEvent(c.Nodes, api.EventAlarmTableLost))
						for _, n := range c.Nodes {
							n.Stop()
						}
					}
					c.RestartAll()
					c.Within(time.Minute, "the nodes are ready", peertest.Ready(c.Nodes))
					c.Submit(c.Nodes[0], peertest.Service("web", size))
					c.Pass(2 * time.Minute) // the replicas spread if they were placed before the nodes met
					c.Holds("the new job has replaced its containers",
						peertest.AllOf(peertest.Running(size, "web", c.Nodes...), peertest.Running(size, "old", c.Nodes...)))
					for _, n := range c.Nodes {
						testkit.Must(t, os.Remove(filepath.Join(n.DataDir, "table.lost")))
					}
					delete(c.Want, "old")
					c.Settle(time.Minute, c.Nodes...)
					c.Within(10*time.Second, "the alarm is over", peertest.Alarmed(c.Nodes, c.Nodes[0], "table_lost", ""))
				})
			})
		}
	}
}

// A lone node keeps its damaged file. With a backup in its place it has its jobs again, and keeps the container of a later one.
func TestClusterTableFromBackup(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		c.Run(time.Minute, peertest.Service("web", 1))
		c.Pass(time.Second)
		backup := n.CopyTable()
		c.Run(time.Minute, peertest.Service("later", 1))
		begun := c.Now()
		want := n.DamageTable(damages["it is zeroed"])
		n.Start()
		kept, err := filepath.Glob(filepath.Join(n.DataDir, "table.db.damaged-*"))
		if err != nil || len(kept) != 1 || testkit.Read(t, kept[0]) != string(want) {
			t.Fatalf("kept %v, %v, want one file with what the table had", kept, err)
		}
		c.Within(time.Minute, "the node names the file", peertest.Alarmed(c.Nodes, n, "table_lost", kept[0]))
		n.Stop()
		n.WriteTable(backup)
		n.Start()
		c.Pass(2 * time.Minute)
		c.Holds("both containers run", peertest.AllOf(n.JobState("web", api.JobRunning), peertest.Running(1, "web", n),
			peertest.Running(1, "later", n)))
		c.WantStarts(begun, 0, "since the damage")
	})
}

// A node gets its table back from the others without a person. One that has joined since the loss has nothing to give.
func TestClusterTableComesBack(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		hurt, whole := c.Nodes[0], c.Nodes[1]
		c.Run(time.Minute, peertest.Service("web", 2))
		whole.Stop()
		hurt.DamageTable(zeroHead)
		hurt.Start()
		c.Pass(time.Minute)
		c.Refused(api.NotReady, "delete "+hurt.DataDir+"/peers.json")(nil, hurt.Agent.Ready(t.Context()))

		hurt.Stop()
		book := filepath.Join(hurt.DataDir, "peers.json")
		testkit.Must(t, os.Remove(book))
		hurt.Configure = func(cfg *peer.Config) { cfg.Seeds = nil }
		hurt.Start()
		c.Within(time.Minute, "it goes on alone", peertest.Ready([]*peertest.Node{hurt}))
		blank := c.Add(peertest.EightCPUs)
		blank.Start()
		c.Pass(3 * time.Minute)
		c.Holds("the container stays", peertest.AllOf(peertest.Running(1, "web", hurt),
			peertest.Alarmed([]*peertest.Node{hurt, blank}, hurt, "table_lost", "cluster state")))

		whole.Start()
		c.Within(time.Minute, "the table is back",
			peertest.AllOf(peertest.Ready(c.Nodes), peertest.Alarmed(c.Nodes, hurt, "table_lost", "")))
		c.Settle(2*time.Minute, c.Nodes...)
	})
}

// A lone node whose table cannot be opened takes the records out of it. Its jobs are back, with the containers that they had.
func TestClusterTableSalvaged(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		c.Run(time.Minute, peertest.Service("web", 2))
		c.Run(time.Minute, peertest.Service("gone", 1))
		c.RemoveJob(n, "gone")
		c.Settle(time.Minute, n)
		begun := c.Now()
		n.DamageTable(zeroHead)
		n.Start()
		c.Pass(2 * time.Minute)
		c.Holds("the job is back, and the node says that others may not be",
			peertest.AllOf(c.Settled, peertest.Alarmed(c.Nodes, n, "table_lost", "may be missing")))
		c.WantStarts(begun, 0, "since the damage")
	})
}
