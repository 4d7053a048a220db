package replica_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/internal/gossiptest"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

var (
	testRules, testStart     = gossiptest.Rules, gossiptest.Start
	jobRecord, slotRecord    = gossiptest.Job, gossiptest.Slot
	tombstoneOf, manyRecords = gossiptest.Tombstone, gossiptest.Many
)

// testNode is a running replica on a libp2p host.
type testNode struct {
	*replica.Replica
	host host.Host
	path string
	stop func() error // ends Run, and returns its error
}

var lastBoot atomic.Int64

// startNode opens a replica and runs it. Unless the test sets another interval, syncs are an hour
// apart, so that everything that arrives was pushed.
func startNode(t testing.TB, h host.Host, path string, set func(*replica.Config)) *testNode {
	t.Helper()
	cfg := replica.Config{
		Host: h, Boot: fmt.Sprint("boot", lastBoot.Add(1)), Path: path, Rules: testRules, SyncEvery: time.Hour, Log: testLog(t),
	}
	if set != nil {
		set(&cfg)
	}
	r, err := replica.New(cfg)
	testkit.Must(t, err)
	n := &testNode{Replica: r, host: h, path: path, stop: run(t, r.Run)}
	testkit.Await(t, "the node to serve its protocols", func() bool {
		return slices.Contains(h.Mux().Protocols(), replica.PushProtocol) // the last protocol that it adds
	})
	return n
}

// newNode starts a node on loopback, with an empty table.
func newNode(t testing.TB, set func(*replica.Config)) *testNode {
	t.Helper()
	return startNode(t, p2ptest.New(t), tablePath(t), set)
}

func startCluster(t testing.TB, n int, set func(*replica.Config)) []*testNode {
	t.Helper()
	var nodes []*testNode
	for range n {
		nodes = append(nodes, newNode(t, set))
	}
	connectAll(t, nodes...)
	return nodes
}

// connectAll connects each pair of nodes, and waits for their first syncs.
func connectAll(t testing.TB, nodes ...*testNode) {
	t.Helper()
	for i, a := range nodes {
		for _, b := range nodes[i+1:] {
			p2ptest.Connect(t, a.host, b.host)
		}
	}
	for i, a := range nodes {
		for _, b := range nodes[i+1:] {
			testkit.Await(t, "first sync of all", func() bool { return a.Synced(b.host.ID()) && b.Synced(a.host.ID()) })
		}
	}
}

func hasRecord(n *testNode, want gossip.Record) bool {
	got, ok := n.Get(want.Key)
	return ok && reflect.DeepEqual(got, want)
}

func TestPutSpreads(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	job, slot := jobRecord("web", 7, 1, "a"), slotRecord("web", 7, 1, 1, "a")
	testkit.Must(t, nodes[0].Put(t.Context(), slot, job))
	for i, n := range nodes {
		testkit.Await(t, fmt.Sprintf("both records on node %d", i), func() bool { return hasRecord(n, job) && hasRecord(n, slot) })
	}
	if a, b := nodes[0].Digest(), nodes[2].Digest(); a != b {
		t.Errorf("digests %s and %s differ", a, b)
	}
	next := slotRecord("web", 7, 1, 2, "a")
	testkit.Must(t, nodes[1].PutAsync(next))
	testkit.Await(t, "the next version", func() bool { return hasRecord(nodes[0], next) && hasRecord(nodes[2], next) })
}

func TestPutIsAllOrNothing(t *testing.T) {
	n := newNode(t, nil)
	there := jobRecord("web", 7, 2, "a")
	testkit.Must(t, n.Put(t.Context(), there))
	var stale *gossip.StaleError
	err := n.Put(t.Context(), jobRecord("other", 7, 1, "a"), jobRecord("web", 7, 1, "a"))
	if !errors.As(err, &stale) || !errors.Is(err, gossip.ErrStale) || len(stale.Current) != 1 ||
		!reflect.DeepEqual(stale.Current[0], there) {
		t.Errorf("put of a lesser record: %v, want a StaleError with %v", err, there)
	}
	if err := n.Put(t.Context(), jobRecord("other", 7, 1, "a"), slotRecord("none", 7, 1, 1, "a")); !errors.Is(err, gossip.ErrNotKept) {
		t.Errorf("put of a slot without a job: %v, want ErrNotKept", err)
	}
	if err := n.Put(t.Context(), gossip.Record{Key: "x"}); !errors.Is(err, gossip.ErrShape) {
		t.Errorf("put of a malformed record: %v, want ErrShape", err)
	}
	if n.Len() != 1 {
		t.Errorf("%d records, want 1", n.Len())
	}
}

func TestRestartKeepsData(t *testing.T) {
	h, path := p2ptest.New(t), tablePath(t)
	n := startNode(t, h, path, nil)
	job := jobRecord("web", 7, 1, "a")
	testkit.Must(t, n.Put(t.Context(), job))
	testkit.Must(t, n.PutAsync(slotRecord("web", 7, 1, 1, "a")))
	testkit.Must(t, n.SetValue(t.Context(), "book", []byte("x")))
	digest := n.Digest()
	testkit.Must(t, n.stop())
	n = startNode(t, h, path, nil)
	if n.Digest() != digest || n.Len() != 2 || string(n.Value("book")) != "x" {
		t.Errorf("after a restart: digest %s, %d records, value %q; want %s, 2, x", n.Digest(), n.Len(), n.Value("book"), digest)
	}
	if n.EverSynced() {
		t.Error("EverSynced is true without a sync")
	}
}

// A node that was off gets what it missed with its first sync, and drops the children of a former
// incarnation.
func TestReturningNodeCatchesUp(t *testing.T) {
	nodes := startCluster(t, 2, nil)
	if ack, err := nodes[0].Replicate(t.Context(), 2, jobRecord("web", 7, 1, "a"), slotRecord("web", 7, 1, 1, "a")); err != nil ||
		ack.Disks != 2 {
		t.Fatalf("ack %+v, %v", ack, err)
	}
	testkit.Must(t, nodes[1].stop())
	testkit.Must(t, nodes[0].Put(t.Context(), jobRecord("web", 9, 1, "a"), slotRecord("web", 9, 1, 1, "a")))
	var mu sync.Mutex
	var dropped []string
	back := startNode(t, nodes[1].host, nodes[1].path, func(c *replica.Config) {
		c.OnChange = func(_ []gossip.Record, gone []string) {
			mu.Lock()
			defer mu.Unlock()
			dropped = append(dropped, gone...)
		}
	})
	testkit.Await(t, "the returning node to catch up", func() bool { return back.Digest() == nodes[0].Digest() })
	if _, ok := back.Get("a/web/7/1"); ok {
		t.Error("the old life's slot is still there")
	}
	testkit.Await(t, "the old slot reported as dropped", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return slices.Equal(dropped, []string{"a/web/7/1"})
	})
	testkit.Must(t, back.stop())
	if _, recs, _ := openStore(t, back.path); len(recs) != 2 {
		t.Errorf("on disk: %v, want the new life only", recs)
	}
}

// Records from a peer that has not completed a sync are not merged, neither from a push nor from
// another protocol.
func TestNothingIsTakenBeforeASync(t *testing.T) {
	n := newNode(t, nil)
	stranger := p2ptest.New(t)
	p2ptest.Connect(t, stranger, n.host)
	old := jobRecord("old", 3, 1, "s")
	s, err := p2p.OpenStream(t.Context(), stranger, n.host.ID(), frameLimits, replica.PushProtocol)
	testkit.Must(t, err)
	defer s.Close()
	var reply struct{ Unsynced bool }
	ask(t, s, replica.EncodePush("boot", true, old), &reply)
	if !reply.Unsynced {
		t.Errorf("reply %+v, want unsynced", reply)
	}
	if synced, err := n.Receive(t.Context(), stranger.ID(), old); synced || err != nil {
		t.Errorf("Receive: %v, %v, want not synced", synced, err)
	}
	if n.Len() != 0 {
		t.Errorf("%d records were taken", n.Len())
	}
}

func TestReceiveAfterASync(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	job := jobRecord("web", 7, 1, "b")
	synced, err := nodes[0].Receive(t.Context(), nodes[1].host.ID(), job)
	if !synced || err != nil {
		t.Fatalf("Receive: %v, %v, want taken", synced, err)
	}
	testkit.Await(t, "what was received to spread", func() bool { return hasRecord(nodes[2], job) })
	id := nodes[1].host.ID()
	testkit.Must(t, nodes[0].host.Network().ClosePeer(id))
	testkit.Await(t, "the end of the connection", func() bool { return !nodes[0].Synced(id) })
	p2ptest.Connect(t, nodes[0].host, nodes[1].host)
	testkit.Await(t, "a sync on the new connection", func() bool { return nodes[0].Synced(id) })
}

func TestManyNodesForwardChanges(t *testing.T) {
	testkit.Long(t)
	nodes := startCluster(t, 20, func(c *replica.Config) { c.SyncEvery = 500 * time.Millisecond })
	job := jobRecord("web", 7, 1, "a")
	ack, err := nodes[0].Replicate(t.Context(), 3, job)
	if err != nil || ack.Disks != 3 {
		t.Fatalf("ack %+v, %v, want 3 disks", ack, err)
	}
	for i, n := range nodes {
		testkit.Await(t, fmt.Sprintf("the record on node %d", i), func() bool { return hasRecord(n, job) })
	}
}

func TestAntiEntropyRepairsWhatPushesMiss(t *testing.T) {
	none := func() []peer.ID { return nil }
	a := newNode(t, func(c *replica.Config) { c.Alive = none })
	b := newNode(t, func(c *replica.Config) { c.SyncEvery = 50 * time.Millisecond })
	p2ptest.Connect(t, a.host, b.host)
	testkit.Await(t, "the first sync", func() bool { return a.Synced(b.host.ID()) && b.EverSynced() })
	job := jobRecord("web", 7, 1, "a")
	testkit.Must(t, a.Put(t.Context(), job))
	testkit.Await(t, "anti-entropy", func() bool { return hasRecord(b, job) })
}

// A peer that accepts streams and never answers does not delay the exchange with others.
func TestSilentPeerDelaysNobody(t *testing.T) {
	deaf := p2ptest.New(t)
	for _, p := range []protocol.ID{replica.SyncProtocol, replica.PushProtocol} {
		deaf.SetStreamHandler(p, func(network.Stream) {})
	}
	a := newNode(t, func(c *replica.Config) { c.SyncEvery = 20 * time.Millisecond })
	b := newNode(t, func(c *replica.Config) { c.Alive = func() []peer.ID { return nil } })
	p2ptest.Connect(t, a.host, deaf)
	p2ptest.Connect(t, a.host, b.host)
	job := jobRecord("web", 7, 1, "a")
	if ack, err := a.Replicate(t.Context(), 2, job); err != nil || ack.Disks != 2 {
		t.Errorf("ack %+v, %v, want 2 disks", ack, err)
	}
	for v := uint64(2); v < 5; v++ { // b does not push, so a has to ask
		job := jobRecord("web", 7, v, "b")
		testkit.Must(t, b.Put(t.Context(), job))
		testkit.Await(t, "anti-entropy beside the deaf peer", func() bool { return hasRecord(a, job) })
	}
}

// Changes are reported in order, and a callback may write.
func TestOnChangeInOrder(t *testing.T) {
	var n *testNode
	ready := make(chan struct{})
	var mu sync.Mutex
	var seen []uint64
	n = newNode(t, func(c *replica.Config) {
		c.OnChange = func(changed []gossip.Record, _ []string) {
			<-ready
			for _, r := range changed {
				if r.Key == "j/web" {
					mu.Lock()
					seen = append(seen, r.Stamp.Minor)
					mu.Unlock()
					_ = n.PutAsync(jobRecord("echo", 7, r.Stamp.Minor, "a"))
				}
			}
		}
	})
	close(ready)
	const last = 200
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for v := uint64(1); v <= last; v++ {
				_ = n.PutAsync(jobRecord("web", 7, v, "a"))
			}
		})
	}
	wg.Wait()
	testkit.Await(t, "the last change and its echo", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(seen) > 0 && seen[len(seen)-1] == last && hasRecord(n, jobRecord("echo", 7, last, "a"))
	})
	mu.Lock()
	defer mu.Unlock()
	if !slices.IsSorted(seen) {
		t.Errorf("changes out of order: %v", seen)
	}
}

func FuzzPushFrame(f *testing.F) {
	f.Add(replica.EncodePush("b", true, jobRecord("web", 7, 1, "a")))
	f.Add([]byte(`{"min":1,"max":9,"boot":"b","records":[{}],"later":[1]}`))
	f.Add([]byte(`{"min":3,"max":1,"boot":"b"}`))
	f.Add([]byte(``))
	f.Fuzz(func(t *testing.T, b []byte) {
		recs, err := replica.DecodePushFrame(b)
		if err != nil {
			if len(err.Error()) > 400 { // it is sent back to the peer
				t.Errorf("an error of %d bytes: %.500v", len(err.Error()), err)
			}
			return
		}
		tbl := gossip.NewTable(testRules)
		m := tbl.Merge(testStart, recs...)
		if n := len(m.Changed) + len(m.Refused) + len(m.Stale); n > len(recs) {
			t.Errorf("%d results for %d records", n, len(recs))
		}
	})
}

func FuzzLookupFrame(f *testing.F) {
	f.Add([]byte(`{"boot":"b","topic":{"name":"web","keys":["j/web"],"prefixes":["a/web/"]},"versions":[1],"lock":"b/1","wait":1}`))
	f.Add([]byte(`{"boot":"b","topic":{"name":"web"},"delivery":true,"lock":"b/1","records":[{}]}`))
	f.Add([]byte(`{"boot":"b","topic":{"prefixes":["","","","","","","","",""]},"sum":0}`))
	f.Add([]byte(`{"boot":"unsynced","topic":{"prefixes":[""]}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		n := newNode(t, func(*replica.Config) {})
		testkit.Must(t, n.PutAsync(jobRecord("web", 7, 1, "n")))

		recs, err := n.ServeLookup(t.Context(), b)
		if err != nil && (len(recs) > 0 || len(err.Error()) > 400) { // it is sent back to the peer
			t.Errorf("got %d records with the error %.500v, want none and a short error", len(recs), err)
		}
	})
}

// While OnChange is slow, changes wait in memory. Once they are delivered, they must not be held
// any longer.
func TestDeliveredChangesAreFreed(t *testing.T) {
	const many, size = 100, 200 << 10
	hear, delivering := make(chan struct{}), make(chan struct{})
	begin := sync.OnceFunc(func() { close(delivering) })
	n := newNode(t, func(c *replica.Config) {
		c.OnChange = func([]gossip.Record, []string) { begin(); <-hear }
	})
	base := used()
	job := jobRecord("web", 7, 1, "n")
	put := func(v uint64) error {
		job := job
		job.Value, job.Stamp.Minor = make([]byte, size), v
		return n.PutAsync(job)
	}
	first := make(chan error, 1)
	go func() { first <- put(1) }() // delivers all later changes too
	<-delivering                    // before that, this goroutine could become the one that delivers, and would wait for itself
	for v := uint64(2); v <= many; v++ {
		testkit.Must(t, put(v))
	}
	close(hear)
	testkit.Must(t, <-first)
	testkit.Await(t, "old records to be let go", func() bool { return used().heap < base.heap+many*size/4 })
}
