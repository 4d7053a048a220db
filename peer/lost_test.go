package peer_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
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

// damage stops the agent of n, and changes its table. It returns what the file has afterwards.
func (n *node) damage(how func([]byte) []byte) []byte {
	n.c.t.Helper()
	n.stop()
	n.c.twice = true
	n.c.died(n)
	left := how(n.snapshot())
	if left == nil {
		testkit.Must(n.c.t, os.Remove(filepath.Join(n.path, "table.db")))
	} else {
		n.restore(left)
	}
	return left
}

// alarmed is true when all nodes have an alarm with that code about target, with these words. If words is "", none may have one.
func alarmed(nodes []*node, target *node, code, words string) func() string {
	return nodeIs(nodes, string(target.id), func(n api.Node) bool {
		i := slices.IndexFunc(n.Alarms, func(a api.Alarm) bool { return a.Code == code })
		return i < 0 && words == "" || i >= 0 && words != "" && strings.Contains(n.Alarms[i].Detail, words)
	})
}

// hasEvent is true when all nodes have an event of that type.
func hasEvent(nodes []*node, kind api.EventType) func() string {
	return onEach(nodes, func(n *node) string {
		found := false
		err := n.agent.Events(n.c.t.Context(), api.EventFilter{Types: []api.EventType{kind}},
			func(api.Event) error { found = true; return nil })
		if err != nil || !found {
			return fmt.Sprintf("no event %s: %v", kind, err)
		}
		return ""
	})
}

// The tables of all nodes are damaged. The containers stay, also over another restart. A person follows the advice: one job is
// created again, and the containers of the other one go when the note is deleted.
func TestClusterAllTablesLost(t *testing.T) {
	for name, how := range damages {
		for _, size := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s on %d", name, size), func(t *testing.T) {
				inCluster(t, size, eightCPUs, func(t *testing.T, c *cluster) {
					c.run(time.Minute, service("web", size))
					c.run(time.Minute, service("old", size))
					for _, n := range c.nodes {
						n.damage(how)
					}
					for range 2 {
						c.restartAll()
						c.pass(3 * time.Minute)
						c.holds("the nodes are ready, and all containers run",
							allOf(ready(c.nodes), running(size, "web", c.nodes...), running(size, "old", c.nodes...)))
						for _, n := range c.nodes {
							c.holds("all nodes say so", allOf(alarmed(c.nodes, n, "table_lost", "containers and volumes stay"),
								alarmed([]*node{n}, n, "table_lost", "delete "+n.path+"/table.lost")))
						}
						c.holds("there is an event", hasEvent(c.nodes, api.EventAlarmTableLost))
						for _, n := range c.nodes {
							n.stop()
						}
					}
					c.restartAll()
					c.within(time.Minute, "the nodes are ready", ready(c.nodes))
					c.submit(c.nodes[0], service("web", size))
					c.pass(time.Minute)
					c.holds("the new job has replaced its containers",
						allOf(running(size, "web", c.nodes...), running(size, "old", c.nodes...)))
					for _, n := range c.nodes {
						testkit.Must(t, os.Remove(filepath.Join(n.path, "table.lost")))
					}
					delete(c.want, "old")
					c.settle(time.Minute, c.nodes...)
					c.within(10*time.Second, "the alarm is over", alarmed(c.nodes, c.nodes[0], "table_lost", ""))
				})
			})
		}
	}
}

// A lone node keeps its damaged file. With a backup in its place it has its jobs again, and keeps the container of a later one.
func TestClusterTableFromBackup(t *testing.T) {
	inCluster(t, 1, eightCPUs, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		c.run(time.Minute, service("web", 1))
		c.pass(time.Second)
		backup := n.copyDisk()
		c.run(time.Minute, service("later", 1))
		begun := c.now()
		want := n.damage(damages["it is zeroed"])
		n.start(false)
		kept, err := filepath.Glob(filepath.Join(n.path, "table.db.damaged-*"))
		if err != nil || len(kept) != 1 || testkit.Read(t, kept[0]) != string(want) {
			t.Fatalf("kept %v, %v, want one file with what the table had", kept, err)
		}
		c.within(time.Minute, "the node names the file", alarmed(c.nodes, n, "table_lost", kept[0]))
		n.stop()
		n.restore(backup)
		n.start(false)
		c.pass(2 * time.Minute)
		c.holds("both containers run", allOf(n.state("web", api.JobRunning), running(1, "web", n), running(1, "later", n)))
		c.wantStarts(begun, 0, "since the damage")
	})
}

// A node gets its table back from the others without a person. One that has joined since the loss has nothing to give.
func TestClusterTableComesBack(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		hurt, whole := c.nodes[0], c.nodes[1]
		c.run(time.Minute, service("web", 2))
		whole.stop()
		hurt.damage(zeroHead)
		hurt.start(false)
		c.pass(time.Minute)
		c.refused(api.NotReady, "delete "+hurt.path+"/peers.json")(nil, hurt.agent.Ready(t.Context()))

		hurt.stop()
		book := filepath.Join(hurt.path, "peers.json")
		testkit.Must(t, os.Remove(book))
		hurt.flags = func(cfg *peer.Config) { cfg.Seeds = nil }
		hurt.start(false)
		c.within(time.Minute, "it goes on alone", ready([]*node{hurt}))
		blank := c.add(eightCPUs)
		blank.start(false)
		c.pass(3 * time.Minute)
		c.holds("the container stays", allOf(running(1, "web", hurt), alarmed([]*node{hurt, blank}, hurt, "table_lost", "table")))

		whole.start(false)
		c.within(time.Minute, "the table is back", allOf(ready(c.nodes), alarmed(c.nodes, hurt, "table_lost", "")))
		c.settle(2*time.Minute, c.nodes...)
	})
}

// A lone node whose table cannot be opened takes the records out of it. Its jobs are back, with the containers that they had.
func TestClusterTableSalvaged(t *testing.T) {
	inCluster(t, 1, eightCPUs, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		c.run(time.Minute, service("web", 2))
		c.run(time.Minute, service("gone", 1))
		c.remove(n, "gone")
		c.settle(time.Minute, n)
		begun := c.now()
		n.damage(zeroHead)
		n.start(false)
		c.pass(2 * time.Minute)
		c.holds("the job is back, and the node says that others may not be",
			allOf(c.settled, alarmed(c.nodes, n, "table_lost", "may be missing")))
		c.wantStarts(begun, 0, "since the damage")
	})
}
