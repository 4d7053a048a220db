package replica_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
)

// smallFile is a size of the data file at which it has no room for bigRecord.
const smallFile = 1 << 16

func bigRecord() gossip.Record {
	r := jobRecord("big", 1, 1, "n")
	r.Value = make([]byte, gossip.MaxValue)
	return r
}

// A store with a full disk promises nothing, and later writes the last version of all that it was given.
func TestStoreOutlastsFullDisk(t *testing.T) {
	testkit.Long(t)
	path := tablePath(t)
	s, _, _ := openStore(t, path)
	s.LimitSize(smallFile)
	stop := run(t, s.Run)
	for i, b := range []replica.Batch{
		{Put: []gossip.Record{bigRecord(), jobRecord("changed", 1, 1, "n"), jobRecord("deleted", 1, 1, "n")}},
		{Put: []gossip.Record{jobRecord("changed", 1, 2, "n")}, Delete: []string{"j/deleted"}, Meta: &gossip.Meta{Floor: 5}},
	} {
		if err := s.Commit(b)(t.Context()); !errors.Is(err, replica.ErrDiskFull) || !strings.Contains(err.Error(), path) {
			t.Errorf("commit %d: %v, want ErrDiskFull with the path", i, err)
		}
	}
	if err := s.Flush(t.Context()); !errors.Is(err, replica.ErrDiskFull) {
		t.Errorf("flush: %v, want ErrDiskFull", err)
	}
	if changed, other := s.Unwritten("j/changed"), s.Unwritten("j/other"); !changed || other {
		t.Errorf("unwritten: the changed record %t, another one %t; want only the first", changed, other)
	}

	s.LimitSize(0)
	testkit.Await(t, "the write", func() bool { return s.Flush(t.Context()) == nil })
	testkit.Must(t, errors.Join(stop(), s.Close()))
	_, recs, meta := openStore(t, path)
	if len(recs) != 2 || recs[0].Key != "j/big" || recs[1].Key != "j/changed" || recs[1].Stamp.Minor != 2 || meta.Floor != 5 {
		t.Errorf("got %v with floor %d, want j/big and version 2 of j/changed with floor 5", recs, meta.Floor)
	}
}

// A node with a full disk sends and takes records, and its disk counts for neither. The test needs
// virtual time, because a disk that misses the timeout of a push does not count either.
func TestFullDiskDoesNotCount(t *testing.T) { inVirtualTime(t, testFullDiskDoesNotCount) }

func testFullDiskDoesNotCount(t *testing.T) {
	net := memnet.New(1)
	full := virtualNode(t, net.Node("full"), nil)
	other := virtualNode(t, net.Node("other"), nil)
	connectAll(t, full, other, virtualNode(t, net.Node("third"), nil))

	full.LimitDisk(smallFile)
	if ack, err := full.Replicate(t.Context(), 3, bigRecord()); !errors.Is(err, replica.ErrDiskFull) || ack.Disks != 2 {
		t.Errorf("its own write: %+v, %v; want 2 disks and ErrDiskFull", ack, err)
	}
	job := jobRecord("web", 7, 1, "a")
	if ack, err := other.Replicate(t.Context(), 3, job); err != nil || ack.Disks != 2 || !hasRecord(full, job) {
		t.Errorf("a write of another node: %+v, %v; want 2 disks, and the record in all tables", ack, err)
	}
	if err := errors.Join(full.SyncNow(t.Context(), other.host.ID()), other.SyncNow(t.Context(), full.host.ID())); err != nil {
		t.Errorf("sync: %v", err)
	}

	full.LimitDisk(0)
	testkit.Await(t, "room", func() bool { return full.Unsaved() == nil })
	if ack, err := other.CountDisks(t.Context(), 3, job.Key); err != nil || ack.Disks != 3 {
		t.Errorf("with room: %+v, %v; want 3 disks", ack, err)
	}
}
