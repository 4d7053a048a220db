package replica_test

import (
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

func inVirtualTime(t *testing.T, test func(*testing.T)) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // until libp2p's goroutines have ended
		test(t)
	})
}

// virtualNode starts a node on a simulated network.
func virtualNode(t *testing.T, on *memnet.Node, set func(*replica.Config)) *testNode {
	t.Helper()
	h, err := on.Host(nil)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = h.Close() })
	return startNode(t, h, tablePath(t), set)
}

// Two halves of a cluster are cut off from each other and go on writing. Afterwards all nodes have
// the same records, and tombstones are dropped when they are old enough.
func TestHealInVirtualTime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		net := mocknet.New()
		defer net.Close()
		var members []gossip.Member
		var nodes []*testNode
		for range 4 {
			h, err := net.GenPeer()
			testkit.Must(t, err)
			members = append(members, gossip.Member{ID: h.ID().String(), Joined: time.Now().UnixMilli()})
		}
		for _, h := range net.Hosts() {
			n := startNode(t, h, tablePath(t), func(c *replica.Config) {
				c.Retention, c.SyncEvery = 20*time.Minute, 2*time.Second
				c.Members = func() []gossip.Member { return members }
			})
			defer func() { testkit.Must(t, n.stop()) }()
			nodes = append(nodes, n)
		}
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
			testkit.Must(t, nodes[i].Put(t.Context(), recs...))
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

// A replica syncs with a host that connects, unless the host only carries data.
func TestDataHostHasNoTable(t *testing.T) {
	for name, want := range map[string]bool{"node": true, "data host": false} {
		inVirtualTime(t, func(t *testing.T) {
			net := memnet.New(1)
			var syncs atomic.Int64
			n := virtualNode(t, net.Node("a"), func(c *replica.Config) {
				c.Alive, c.SyncEvery = func() []peer.ID { return nil }, 2*time.Second
				c.OnSync = func(time.Duration, error) { syncs.Add(1) }
			})
			cfg := p2p.Config{DialOnly: true, Transport: net.Node("b").HostTransport}
			if !want {
				var err error
				cfg.Key, err = p2p.NewDataKey()
				testkit.Must(t, err)
			}
			p2ptest.Connect(t, p2ptest.Open(t, cfg), n.host)
			time.Sleep(time.Minute)
			if got := syncs.Load() > 0; got != want {
				t.Errorf("tried to sync with a %s: got %t, want %t", name, got, want)
			}
			testkit.Must(t, n.stop())
		})
	}
}

// Post holds a record back for the given time. If a later record has to go at once, both go in one push.
func TestPostHoldsRecordsBack(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		net, pushes := memnet.New(1), make(chan []gossip.Record, 3)
		from := virtualNode(t, net.Node("a"), nil)
		to := virtualNode(t, net.Node("b"), func(c *replica.Config) {
			c.OnChange = func(changed []gossip.Record, _ []string) { pushes <- changed }
		})
		p2ptest.Connect(t, from.host, to.host)
		post := func(r gossip.Record) time.Time {
			time.Sleep(time.Second) // until the first sync or the last push is over
			posted := time.Now()
			onDisk, err := from.Post(time.Minute, r)
			testkit.Must(t, err)
			testkit.Must(t, onDisk(t.Context()))
			return posted
		}
		wantPush := func(posted time.Time, after time.Duration, want ...gossip.Record) {
			t.Helper()
			got := <-pushes
			if took := time.Since(posted); took.Truncate(10*time.Millisecond) != after || !reflect.DeepEqual(got, want) {
				t.Fatalf("got %v after %v, want %v after %v", got, took, want, after)
			}
		}
		alone, held, urgent := jobRecord("alone", 7, 1, "a"), jobRecord("held", 7, 1, "a"), jobRecord("urgent", 7, 1, "a")
		wantPush(post(alone), time.Minute, alone)

		posted := post(held)
		time.Sleep(10 * time.Second)
		testkit.Must(t, from.Put(t.Context(), urgent))
		wantPush(posted, 10*time.Second, held, urgent)
	})
}

// A node can connect before gossip has introduced it. The two sync soon after that, without waiting for anti-entropy.
func TestFirstSyncFollowsLateMembership(t *testing.T) {
	for _, delay := range []time.Duration{600 * time.Millisecond, time.Second, 2 * time.Second} {
		inVirtualTime(t, func(t *testing.T) {
			net, err := mocknet.FullMeshLinked(2)
			testkit.Must(t, err)
			defer net.Close()

			introducedAt := time.Now().Add(delay)
			var nodes []*testNode
			for _, h := range net.Hosts() {
				n := startNode(t, h, tablePath(t), func(c *replica.Config) {
					c.SyncEvery = time.Hour
					c.Admits = func(peer.ID, string) bool { return time.Now().After(introducedAt) }
				})
				defer func() { testkit.Must(t, n.stop()) }()
				nodes = append(nodes, n)
			}
			synctest.Wait()
			testkit.Must(t, net.ConnectAllButSelf())

			time.Sleep(delay + 400*time.Millisecond)
			if !nodes[0].EverSynced() {
				t.Errorf("a member after %v: got no sync 400ms later, want one", delay)
			}
		})
	}
}
