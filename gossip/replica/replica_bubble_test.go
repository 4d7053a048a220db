package replica_test

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

// Two halves of a cluster are cut off from each other and go on writing. Afterwards all nodes have
// the same records, and tombstones are dropped when they are old enough.
func TestHealInVirtualTime(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		net := mocknet.New()
		defer time.Sleep(5 * time.Minute) // until libp2p's goroutines have ended
		defer net.Close()
		var members []gossip.Member
		var nodes []*replica.Replica
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 4)
		for i := range 4 {
			h, err := net.GenPeer()
			testkit.Must(t, err)
			r, err := replica.New(replica.Config{Host: h, Boot: fmt.Sprint(i), Path: filepath.Join(dir, fmt.Sprint(i), "t.db"),
				Rules: testRules, Retention: 20 * time.Minute, Log: testLog(t), Members: func() []gossip.Member { return members }})
			testkit.Must(t, err)
			members = append(members, gossip.Member{ID: h.ID().String(), Joined: time.Now().UnixMilli()})
			nodes = append(nodes, r)
			go func() { done <- r.Run(ctx) }()
		}
		defer func() {
			cancel()
			for range nodes {
				if err := <-done; err != nil {
					t.Error(err)
				}
			}
		}()
		testkit.Must(t, net.LinkAll())
		ids := net.Peers()
		connect := func(same bool) {
			for i, a := range ids {
				for j, b := range ids {
					if i < j && (same || i/2 == j/2) {
						if _, err := net.ConnectPeers(a, b); err != nil {
							t.Fatal(err)
						}
					}
				}
			}
		}
		put := func(i int, recs ...gossip.Record) {
			testkit.Must(t, nodes[i].Put(ctx, recs...))
		}
		connect(false)
		put(0, jobRecord("x", 7, 1, "0"))
		put(3, jobRecord("y", 7, 1, "3"), slotRecord("y", 7, 1, 1, "3"))
		time.Sleep(25 * time.Minute)
		connect(true)
		time.Sleep(time.Minute)
		for i, n := range nodes {
			if n.Digest() != nodes[0].Digest() || n.Len() != 3 {
				t.Errorf("after the heal node %d has %d records, want 3 and digest %s", i, n.Len(), nodes[0].Digest())
			}
		}
		job := jobRecord("y", 7, 1, "3")
		put(1, tombstoneOf(job, time.Now(), "1"))
		time.Sleep(19 * time.Minute)
		for i, n := range nodes {
			if r, ok := n.Get("j/y"); !ok || !r.Removed {
				t.Errorf("19 minutes after the removal node %d has %v, want a tombstone", i, r)
			}
		}
		time.Sleep(4 * time.Minute)
		for i, n := range nodes {
			if n.Len() != 1 {
				t.Errorf("23 minutes after the removal node %d has %d records, want 1", i, n.Len())
			}
		}
	})
}
