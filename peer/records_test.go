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
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// hasRecords is met when each of nodes has a record or tombstone with that prefix, or if want is false, when none has.
func hasRecords(want bool, prefix string, nodes ...*peertest.Node) func() string {
	return peertest.OnEach(nodes, func(n *peertest.Node) string {
		got := false
		n.Agent.State().Table.Range(prefix, func(gossip.Record) bool {
			got = true
			return false
		})
		if got != want {
			return fmt.Sprintf("has records below %s: got %t, want %t", prefix, got, want)
		}
		return ""
	})
}

// wantOnDisk fails the test unless the file with the table of each of nodes contains key. Any goroutine may call it.
func wantOnDisk(t *testing.T, key string, nodes ...*peertest.Node) {
	t.Helper()
	for _, n := range nodes {
		if !isOnDisk(t, key, n) {
			t.Errorf("%s is not on the disk of %s", key, n.Name)
		}
	}
}

// isOnDisk reports whether the file with the table of n contains key. Any goroutine may call it.
func isOnDisk(t *testing.T, key string, n *peertest.Node) bool {
	t.Helper()
	table, err := os.ReadFile(filepath.Join(n.DataDir, "table.db"))
	if err != nil {
		t.Error(err)
	}
	return bytes.Contains(table, []byte(key))
}

// putRecord has n write a record that means nothing to any node, dated at, and returns its key.
func putRecord(n *peertest.Node, at time.Time) string {
	t := n.Cluster.T
	r := gossip.Record{Key: "z/test", Value: []byte("{}"), Time: at.UnixMilli()}
	r.Stamp = gossip.Stamp{Major: 1, Minor: 1, Writer: "test"}
	testkit.Must(t, n.Agent.State().Table.Put(t.Context(), r))
	return r.Key
}

// endSyncs lets all nodes compare their tables, and then has every further sync fail.
func endSyncs(c *peertest.Cluster) {
	c.Pass(5 * time.Second)
	c.Within(time.Minute, "all nodes have synced", peertest.OnEach(c.Nodes, func(n *peertest.Node) string {
		for _, other := range c.Rest(n) {
			if !n.Agent.State().Table.Synced(other.Agent.Host.ID()) {
				return "not with " + other.Name
			}
		}
		return ""
	}))
	c.Intercept(replica.SyncProtocol, peertest.Reset)
}

// A write is durable when it is on three disks, however many members are dead.
func TestClusterWriteWaitsForDisks(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		asked := c.Nodes[0]
		c.Net.SetDelay(5*time.Millisecond, 10*time.Millisecond)
		if w := c.Put(asked, peertest.Service("web", 1), api.WriteOptions{}); !w.Durable() {
			t.Errorf("with all nodes alive: got %+v, want a durable write", w)
		}
		wantOnDisk(t, record.JobKey("web"), c.Nodes...)
		c.Crash(c.Nodes[2])
		c.Pass(30 * time.Second)
		if w := c.Put(asked, peertest.Service("api", 1), api.WriteOptions{}); w.Durable() {
			t.Errorf("with two of three disks: got %+v, want a write that is not durable", w)
		}
	})
}

// A node that has missed two versions of a job, and cannot look them up, writes one that loses on the other disks. It is not acknowledged.
func TestClusterWriteOfANodeThatIsBehind(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		behind, other := c.Nodes[0], c.Nodes[1]
		c.Run(time.Minute, peertest.Service("web", 4))
		endSyncs(c)
		behind.Agent.Intercept(replica.PushProtocol, peertest.Reset)
		c.Intercept(replica.LookupProtocol, peertest.Reset)
		c.Scale(other, "web", 3)
		c.Scale(other, "web", 2)
		c.Refused(api.Stale)(behind.Agent.Scale(t.Context(), "web", 1, api.WriteOptions{}))
		c.Within(time.Second, "the acknowledged write wins", peertest.JobIs(c.Nodes, "web", func(j api.Job) bool { return j.Replicas == 2 }))
	})
}

// Anti-entropy brings a record whose push has failed, even one from a clock that is hours ahead.
func TestClusterSyncBringsWhatPushesMiss(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Pass(5 * time.Second)
		c.Intercept(replica.PushProtocol, peertest.Reset)
		key := putRecord(c.Nodes[0], time.Now().Add(2*time.Hour))
		c.Within(10*time.Second, "the record spreads", hasRecords(true, key, c.Nodes...))
	})
}

// A node that comes back may have records that were removed since, so its pushes count only after a sync.
func TestClusterTakesNoPushBeforeASync(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		stayed, back := c.Nodes[0], c.Nodes[1]
		endSyncs(c)
		back.Stop()
		c.Cut(stayed, back)
		back.Start()
		back.Agent.Intercept(replica.SyncProtocol, peertest.Reset)
		c.Heal()
		c.Pass(30 * time.Second)
		key := putRecord(back, time.Now())
		c.Pass(5 * time.Second)
		c.Holds("the push is refused", hasRecords(false, key, stayed))
		c.Intercept(replica.SyncProtocol, nil)
		c.Within(30*time.Second, "a sync brings the record", hasRecords(true, key, stayed))
	})
}

// In a cluster that is too large for pushes to all, a record spreads along the tree without any sync.
func TestClusterForwardsAlongTheTree(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: gossip.MaxDirectPeers + 2}, func(t *testing.T, c *peertest.Cluster) {
		endSyncs(c)
		key := putRecord(c.Nodes[0], time.Now())
		c.Within(5*time.Second, "the record spreads", hasRecords(true, key, c.Nodes...))
	})
}
