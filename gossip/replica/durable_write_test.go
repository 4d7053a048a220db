package replica_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

func TestReplicateCountsDisks(t *testing.T) {
	nodes := startCluster(t, 4, nil)
	job := jobRecord("web", 7, 1, "a")
	ack, err := nodes[0].Replicate(t.Context(), 3, job)
	if err != nil || ack.Disks < 3 || len(ack.Greater) > 0 {
		t.Fatalf("ack %+v, %v, want 3 disks", ack, err)
	}
	ack, err = nodes[0].Replicate(t.Context(), 9, jobRecord("web", 7, 2, "a"))
	if err != nil || ack.Disks != 4 {
		t.Errorf("ack %+v, %v, want the 4 that there are", ack, err)
	}
	var stale *gossip.StaleError
	if _, err := nodes[0].Replicate(t.Context(), 3, job); !errors.As(err, &stale) {
		t.Errorf("a lesser record: %v, want a StaleError", err)
	}
}

// A write first asks only as many peers as it needs. If their disks hang, it asks the others.
func TestReplicatePassesSlowDisks(t *testing.T) {
	made, mended := 0, make(chan struct{})
	defer close(mended)
	nodes := startCluster(t, 5, func(c *replica.Config) {
		made++
		if made > 3 {
			c.DiskCounts = func([]gossip.Record) bool { <-mended; return true }
		}
	})
	for v := range uint64(8) { // five of six writes ask a slow one first
		ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second) // before a push times out
		ack, err := nodes[0].Replicate(ctx, 3, jobRecord("web", 7, v+1, "a"))
		if late := ctx.Err(); err != nil || late != nil || ack.Disks != 3 {
			t.Errorf("write %d: ack %+v, %v, %v; want 3 disks in time", v, ack, err, late)
		}
		cancel()
	}
}

// The disk of a node that is not a member yet does not count, whether the record arrives by a push
// or by the first sync.
func TestReplicateIgnoresDisksOfNonMembers(t *testing.T) {
	var member atomic.Bool
	nodes := startCluster(t, 2, func(c *replica.Config) {
		c.DiskCounts = func([]gossip.Record) bool { return member.Load() }
		known := c.Host.Peerstore()
		c.Alive = func() []peer.ID { return known.PeersWithAddrs() } // whether connected or not
	})
	for v, unsynced := range []bool{false, true} {
		if unsynced {
			id := nodes[1].host.ID()
			testkit.Must(t, nodes[0].host.Network().ClosePeer(id))
			testkit.Await(t, "the end of the connection", func() bool { return !nodes[0].Synced(id) })
		}
		job := jobRecord("web", 7, uint64(v+1), "a")
		ack, err := nodes[0].Replicate(t.Context(), 2, job)
		if err != nil || ack.Disks != 1 || len(ack.Greater) > 0 {
			t.Errorf("ack %+v, %v, want 1 disk", ack, err)
		}
		testkit.Await(t, "the record on the other node", func() bool { return hasRecord(nodes[1], job) })
	}
	member.Store(true)
	if ack, err := nodes[0].Replicate(t.Context(), 2, jobRecord("web", 7, 3, "a")); err != nil || ack.Disks != 2 {
		t.Errorf("ack %+v, %v, want 2 disks", ack, err)
	}
}

// When Replicate counts a disk, the record is in the file of that node.
func TestReplicatedIsOnDisk(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	job := jobRecord("web", 7, 1, "a")
	if ack, err := nodes[0].Replicate(t.Context(), 3, job); err != nil || ack.Disks != 3 {
		t.Fatalf("ack %+v, %v, want 3 disks", ack, err)
	}
	for i, n := range nodes {
		then := filepath.Join(t.TempDir(), "then.db")
		testkit.Write(t, then, testkit.Read(t, n.path))
		_, recs, _ := openStore(t, then)
		if len(recs) != 1 || !reflect.DeepEqual(recs[0], job) {
			t.Errorf("node %d has %v on disk, want the job", i, recs)
		}
	}
}

func TestReplicateFindsAGreaterRecord(t *testing.T) {
	var deaf atomic.Bool // stops node 1 from pushing, so that node 0 has to find out by itself
	nodes := startCluster(t, 2, func(c *replica.Config) {
		peers := c.Host.Network()
		c.Alive = func() []peer.ID {
			if deaf.Load() {
				return nil
			}
			return peers.Peers()
		}
	})
	for i := range 20 {
		name := fmt.Sprintf("web-%d", i)
		deaf.Store(true)
		greater := jobRecord(name, 7, 5, "b")
		testkit.Must(t, nodes[1].Put(t.Context(), greater))
		deaf.Store(false)
		ack, err := nodes[0].Replicate(t.Context(), 2, jobRecord(name, 7, 1, "a"))
		if errors.Is(err, gossip.ErrStale) {
			continue // a sync was faster than the push
		}
		if err != nil || ack.Disks != 1 || len(ack.Greater) != 1 || !reflect.DeepEqual(ack.Greater[0], greater) {
			t.Fatalf("ack %+v, %v, want 1 disk and %v", ack, err, greater)
		}
		if !hasRecord(nodes[0], greater) {
			t.Error("the greater record is not merged here")
		}
		return
	}
	t.Fatal("a sync was faster than the answer to a push, 20 times")
}

func TestReplicateEndsWithItsContext(t *testing.T) {
	h := p2ptest.New(t)
	n := newNode(t, nil)
	p2ptest.Connect(t, n.host, h)
	h.SetStreamHandler(replica.SyncProtocol, func(network.Stream) {}) // accepts streams, and never answers
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	ack, err := n.Replicate(ctx, 2, jobRecord("web", 7, 1, "a"))
	if err != nil || ack.Disks != 1 {
		t.Errorf("ack %+v, %v, want 1 disk", ack, err)
	}
}
