package replica_test

import (
	"os"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

// testClock shows testStart until the test moves it on.
type testClock struct{ seconds atomic.Int64 }

func (c *testClock) now() time.Time {
	return testStart.Add(time.Duration(c.seconds.Load()) * time.Second)
}

func awaitQuarantine(t *testing.T, told <-chan replica.Quarantine) (a replica.Quarantine) {
	t.Helper()
	select {
	case a = <-told:
	case <-time.After(testkit.Soon):
		t.Fatal("nothing was set aside")
	}
	return a
}

// A node returns after the tombstone of its job was dropped: the job is quarantined in a file.
func TestSetAsideGoesToAFile(t *testing.T) {
	var clock testClock
	a := newNode(t, func(c *replica.Config) {
		c.Now, c.Retention = clock.now, 200*time.Millisecond
	})
	job := jobRecord("web", 7, 1, "a")
	testkit.Must(t, a.Put(t.Context(), tombstoneOf(job, clock.now(), "a")))
	clock.seconds.Add(1)
	testkit.Await(t, "the tombstone to go", func() bool { return a.Len() == 0 && a.Meta().Floor > 0 })

	told := make(chan replica.Quarantine, 1)
	b := newNode(t, func(c *replica.Config) {
		c.Now = clock.now
		c.OnQuarantine = func(a replica.Quarantine) { told <- a }
	})
	testkit.Must(t, b.Put(t.Context(), job, slotRecord("web", 7, 1, 1, "b")))
	p2ptest.Connect(t, a.host, b.host)
	quarantine := awaitQuarantine(t, told)
	if len(quarantine.Records) != 2 || quarantine.Peer != a.host.ID().String() {
		t.Errorf("set aside %+v", quarantine)
	}
	files, err := replica.ListQuarantines(filepath.Join(filepath.Dir(b.path), "aside"))
	if err != nil || len(files) != 1 || files[0].File != quarantine.File || !reflect.DeepEqual(files[0].Records, quarantine.Records) {
		t.Errorf("files %+v, %v", files, err)
	}
	if a.Len() != 0 || b.Len() != 0 {
		t.Errorf("%d and %d records are left", a.Len(), b.Len())
	}
	testkit.Must(t, b.stop())
	if _, recs, _ := openStore(t, b.path); len(recs) != 0 {
		t.Errorf("on disk: %v", recs)
	}
}

// If the file cannot be written, the records stay in the table, but are not given to other nodes,
// however often they sync.
func TestWhatCannotBeSetAsideIsNotBroughtBack(t *testing.T) {
	floor := testStart.Add(time.Hour)
	now := func() time.Time { return floor.Add(50 * time.Hour) }
	path := closedStore(t, replica.Batch{Meta: &gossip.Meta{Floor: floor.UnixMilli(), LastSync: now().UnixMilli()}})
	here := startNode(t, p2ptest.New(t), path, func(c *replica.Config) { c.Now = now })

	dir := filepath.Join(t.TempDir(), "aside")
	testkit.Write(t, dir, "") // a file where the directory should be
	away := newNode(t, func(c *replica.Config) { c.Now, c.QuarantineDir = now, dir })
	job := jobRecord("web", 7, 1, "a")
	testkit.Must(t, away.Put(t.Context(), job))
	p2ptest.Connect(t, here.host, away.host)
	for range 3 {
		if err := away.SyncNow(t.Context(), here.host.ID()); err == nil {
			t.Error("a sync succeeds, though what it sets aside cannot be written")
		}
		if !hasRecord(away, job) || here.Len() > 0 {
			t.Fatalf("the node that was away has %d records, the other %d; want 1 and 0", away.Len(), here.Len())
		}
	}
	testkit.Must(t, os.Remove(dir))
	testkit.Await(t, "the job to be set aside", func() bool {
		return away.SyncNow(t.Context(), here.host.ID()) == nil && away.Len() == 0
	})
	if here.Len() > 0 {
		t.Errorf("%d records are back", here.Len())
	}
}

// After a node has quarantined records, it merges nothing from peers that may have been away as well
// until they have synced again.
func TestSetAsideRequiresNewSyncs(t *testing.T) {
	var clock testClock
	told := make(chan replica.Quarantine, 1)
	start := func(retention time.Duration, members ...gossip.Member) *testNode {
		return newNode(t, func(c *replica.Config) {
			c.Now, c.Retention, c.SyncEvery = clock.now, retention, time.Hour
			c.OnQuarantine = func(a replica.Quarantine) { told <- a }
			c.Members = func() []gossip.Member { return members }
		})
	}
	here := start(200 * time.Millisecond)
	// so that the order of the other syncs does not matter
	knows := gossip.Member{ID: here.host.ID().String(), Joined: testStart.UnixMilli()}
	b, c := start(0, knows), start(0, knows)
	job := jobRecord("web", 7, 1, "a")
	testkit.Must(t, b.Put(t.Context(), job))
	p2ptest.Connect(t, b.host, c.host)
	id := c.host.ID()
	testkit.Await(t, "a sync of the two that were away", func() bool { return b.Synced(id) && c.Synced(b.host.ID()) && hasRecord(c, job) })
	if ok, err := b.Receive(t.Context(), id, jobRecord("web", 7, 2, "c")); !ok || err != nil {
		t.Fatalf("before: taken %v, %v", ok, err)
	}

	clock.seconds.Add(1)
	testkit.Must(t, here.Put(t.Context(), tombstoneOf(job, clock.now(), "a")))
	clock.seconds.Add(1)
	testkit.Await(t, "the tombstone to go", func() bool { return here.Len() == 0 && here.Meta().Floor > 0 })
	c.host.RemoveStreamHandler(replica.SyncProtocol) // prevents another sync
	p2ptest.Connect(t, here.host, b.host)
	awaitQuarantine(t, told)
	if ok, err := b.Receive(t.Context(), id, jobRecord("web", 7, 3, "c")); ok || err != nil || b.Len() != 0 {
		t.Errorf("after: taken %v, %v, and %d records are there; want it refused", ok, err, b.Len())
	}
	testkit.Await(t, "records of the node that was here are accepted", func() bool { return b.Synced(here.host.ID()) })
}

// A write waits for the first sync with a peer, and that sync quarantines the record. Then it must
// not be pushed, because the peer no longer knows that the job was removed.
func TestSetAsideIsNotPushed(t *testing.T) {
	var clock testClock
	here := newNode(t, func(c *replica.Config) {
		c.Now, c.Retention = clock.now, 200*time.Millisecond
	})
	told, gate := make(chan replica.Quarantine, 1), make(chan struct{})
	var shut atomic.Bool
	back := newNode(t, func(c *replica.Config) {
		c.Now = clock.now
		c.OnQuarantine = func(a replica.Quarantine) { told <- a }
		c.Members = func() []gossip.Member { // called at the beginning of a sync
			if shut.Load() {
				<-gate
			}
			return nil
		}
	})
	job := jobRecord("web", 7, 1, "a")
	for _, n := range []*testNode{here, back} {
		testkit.Must(t, n.Put(t.Context(), job))
	}
	clock.seconds.Add(1)
	testkit.Must(t, here.Put(t.Context(), tombstoneOf(job, clock.now(), "a")))
	clock.seconds.Add(1)
	testkit.Await(t, "the tombstone to go", func() bool { return here.Len() == 0 && here.Meta().Floor > 0 })

	shut.Store(true)
	p2ptest.Connect(t, here.host, back.host)
	acks := make(chan replica.Ack, 1)
	go func() {
		ack, _ := back.Replicate(t.Context(), 2, jobRecord("web", 7, 2, "b"))
		acks <- ack
	}()
	testkit.Await(t, "the write", func() bool { r, ok := back.Get(job.Key); return ok && r.Stamp.Minor == 2 })
	close(gate)
	awaitQuarantine(t, told)
	if ack := <-acks; ack.Disks != 1 || here.Len() != 0 || back.Len() != 0 {
		t.Errorf("it is on %d disks, and %d and %d records are left; want it set aside", ack.Disks, here.Len(), back.Len())
	}
}
