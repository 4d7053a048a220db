package gossip_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// newSides returns nodes "0", "1" and so on, which are all members.
func newSides(n int) []*syncSide {
	var nodes []*syncSide
	for i := range n {
		s := newSide(fmt.Sprint(i))
		for j := range n {
			if j != i {
				s.members = append(s.members, gossip.Member{ID: fmt.Sprint(j), Joined: 1})
			}
		}
		nodes = append(nodes, s)
	}
	return nodes
}

// restart starts a node again from a disk; nil stands for its own.
func (s *syncSide) restart(now time.Time, disk *diskCopy) {
	if disk == nil {
		disk = s.disk()
	}
	s.table = tableOf(now, disk.recs)
	s.table.SetMeta(disk.meta)
	s.boot += "+"
}

type diskCopy struct {
	recs []gossip.Record
	meta gossip.Meta
}

func (s *syncSide) disk() *diskCopy { return &diskCopy{allRecords(s.table), s.table.Meta()} }

func describeRecord(s *syncSide, key string) string {
	r, ok := s.table.Get(key)
	switch {
	case !ok:
		return "nothing"
	case r.Removed:
		return "a tombstone"
	}
	return "the record"
}

func expectRecord(t *testing.T, want string, key string, nodes ...*syncSide) {
	t.Helper()
	for _, s := range nodes {
		if got := describeRecord(s, key); got != want {
			t.Errorf("node %s has %s under %s, want %s", s.id, got, key, want)
		}
	}
}

// A power cut of several days loses nothing.
func TestAbsenceOfAllLosesNothing(t *testing.T) {
	n := newSides(3)
	n[0].table.Merge(testStart, jobRecord("web", 7, 1, "0"), slotRecord("web", 7, 1, 1, "0"))
	mustSync(t, testStart, n[0], n[1])
	mustSync(t, testStart, n[0], n[2])
	later := testStart.Add(72 * time.Hour)
	for _, s := range n {
		s.restart(later, nil)
		s.table.Expire(later, s.members)
	}
	mustSync(t, later, n[2], n[1])
	mustSync(t, later, n[0], n[1])
	expectRecord(t, "the record", "j/web", n...)
	expectRecord(t, "the record", "a/web/7/1", n...)
}

// A removal is not undone by a partition that lasts longer than the retention.
func TestPartitionDoesNotBringBackWhatWasRemoved(t *testing.T) {
	n := newSides(2)
	n[1].table.Merge(testStart, jobRecord("web", 7, 1, "1"), slotRecord("web", 7, 1, 1, "1"))
	mustSync(t, testStart, n[0], n[1])
	job, _ := n[0].table.Get("j/web")
	n[0].table.Merge(testStart, tombstoneOf(job, testStart, "0"))
	later := testStart.Add(26 * time.Hour)
	if gone := n[0].table.Expire(later, n[0].members); len(gone) > 0 {
		t.Fatalf("dropped %v, which node 1 was not seen to hold", gone)
	}
	mustSync(t, later, n[1], n[0])
	expectRecord(t, "a tombstone", "j/web", n...)
	if n[0].table.Digest() != n[1].table.Digest() {
		t.Errorf("digests differ")
	}
	want := []string{"j/web", "a/web/7/1"}
	if gone := n[0].table.Expire(later, n[0].members); !slices.Equal(gone, want) {
		t.Errorf("node 0 dropped %v, want %v", gone, want)
	}
	if got := n[0].table.Meta().Floor; got != testStart.UnixMilli() {
		t.Errorf("floor %d, want the tombstone's time %d", got, testStart.UnixMilli())
	}
	mustSync(t, later, n[1], n[0])
	expectRecord(t, "nothing", "j/web", n[0])
	n[1].table.Expire(later, n[1].members)
	expectRecord(t, "nothing", "j/web", n[1])
	expectRecord(t, "nothing", "a/web/7/1", n[1])
}

// A job was removed and created anew while a node was away. That node does not bring back the
// former incarnation, nor a slot of it.
func TestOldLifeDoesNotComeBackBesideTheNewOne(t *testing.T) {
	n := newSides(3)
	n[0].table.Merge(testStart, jobRecord("web", 7, 1, "0"), slotRecord("web", 7, 1, 1, "2"))
	mustSync(t, testStart, n[0], n[1])
	mustSync(t, testStart, n[0], n[2])
	job, _ := n[0].table.Get("j/web")
	n[0].table.Merge(testStart, tombstoneOf(job, testStart, "0"))
	mustSync(t, testStart, n[0], n[1])
	later := testStart.Add(30 * time.Hour)
	n[0].table.Expire(later, n[0].members)
	n[0].table.Merge(later, jobRecord("web", 9, 1, "0"), slotRecord("web", 9, 1, 1, "1"))
	mustSync(t, later, n[0], n[1])
	n[2].restart(later, nil)
	mustSync(t, later, n[2], n[1])
	if m := n[1].table.Merge(later, slotRecord("web", 7, 1, 9, "2")); len(m.Changed) > 0 {
		t.Errorf("a slot of the old life was taken: %v", m.Changed)
	}
	for _, s := range n[1:] {
		if r, _ := s.table.Get("j/web"); r.Stamp.Major != 9 {
			t.Errorf("node %s has life %d, want 9", s.id, r.Stamp.Major)
		}
		expectRecord(t, "nothing", "a/web/7/1", s)
		expectRecord(t, "the record", "a/web/9/1", s)
	}
}

// A tombstone that all nodes have dropped is not merged again, and does not remove a later incarnation of
// the same name.
func TestDroppedTombstoneIsNotMergedAgain(t *testing.T) {
	n := newSides(2)
	dead := tombstoneOf(jobRecord("web", 7, 2, "0"), testStart, "0")
	n[0].table.Merge(testStart, dead)
	mustSync(t, testStart, n[0], n[1])
	later := testStart.Add(25 * time.Hour)
	n[0].table.Expire(later, n[0].members)
	expectRecord(t, "nothing", "j/web", n[0])
	if m := n[0].table.Merge(later, dead); len(m.Refused) != 1 || !errors.Is(m.Refused[0].Err, gossip.ErrExpired) {
		t.Errorf("merged again: %+v, want it refused as expired", m)
	}
	mustSync(t, later, n[1], n[0])
	expectRecord(t, "nothing", "j/web", n[0])
	n[0].table.Merge(later, jobRecord("web", 9, 1, "0"))
	if m := n[0].table.Merge(later, dead); len(m.Stale) != 1 {
		t.Errorf("merged beside a later life: %+v, want the later life as the answer", m)
	}
	expectRecord(t, "the record", "j/web", n[0])
	// It still removes an older version.
	n[1].restart(later, &diskCopy{recs: []gossip.Record{jobRecord("old", 3, 1, "1")}})
	n[1].table.SetMeta(gossip.Meta{Floor: later.UnixMilli()})
	n[1].table.Merge(later, tombstoneOf(jobRecord("old", 3, 1, "1"), testStart, "0"))
	expectRecord(t, "a tombstone", "j/old", n[1])
}

// Nodes 0 and 2 leave. Their job is removed on node 1, and the tombstone is dropped. Then they come
// back, and sync with each other first. This sync must not count as knowing of the removal.
func TestSyncOfAbsentNodesProvesNothing(t *testing.T) {
	n := newSides(3)
	n[0].table.Merge(testStart, jobRecord("web", 7, 1, "0"), slotRecord("web", 7, 1, 1, "2"))
	for range 2 {
		mustSync(t, testStart, n[0], n[1])
		mustSync(t, testStart, n[0], n[2])
	}
	removed := testStart.Add(time.Hour)
	job, _ := n[1].table.Get("j/web")
	n[1].table.Merge(removed, tombstoneOf(job, removed, "1"))
	n[1].members = nil // nodes 0 and 2 have left
	back := removed.Add(26 * time.Hour)
	if gone := n[1].table.Expire(back, nil); len(gone) != 2 {
		t.Fatalf("dropped %v, want the job and its slot", gone)
	}
	for _, s := range n {
		s.members = nil
		for _, o := range n {
			if o != s {
				since := back
				if o == n[1] {
					since = time.UnixMilli(1)
				}
				s.members = append(s.members, gossip.Member{ID: o.id, Joined: since.UnixMilli()})
			}
		}
	}
	n[0].table.Merge(back, jobRecord("new", uint64(back.UnixMilli()), 1, "0"))
	mustSync(t, back, n[0], n[2])
	mustSync(t, back, n[2], n[1])
	mustSync(t, back, n[1], n[0])
	mustSync(t, back, n[0], n[2])
	expectRecord(t, "nothing", "j/web", n...)
	expectRecord(t, "nothing", "a/web/7/1", n...)
	expectRecord(t, "the record", "j/new", n...)
	for _, s := range []*syncSide{n[0], n[2]} {
		if len(s.aside) != 2 || s.aside[0].Key != "j/web" || s.aside[1].Key != "a/web/7/1" {
			t.Errorf("node %s set aside %v, want the job and its slot", s.id, s.aside)
		}
	}
}

// A record that changes during a sync does not count as held by the other side.
func TestChangeDuringSyncIsNotHeld(t *testing.T) {
	for name, who := range map[string]int{"the initiator": 0, "the other": 1} {
		for turn := 1; turn < 7; turn++ {
			n := newSides(2)
			job := jobRecord("web", 7, 1, "0")
			n[0].table.Merge(testStart, job)
			mustSync(t, testStart, n[0], n[1])
			n[0].table.Merge(testStart, jobRecord("x", 8, 1, "0"))
			n[1].table.Merge(testStart, jobRecord("y", 8, 1, "1"))
			if _, err := runSyncWith(testStart, n[0], n[1], func(after int) {
				if after == turn {
					n[who].table.Merge(testStart, tombstoneOf(job, testStart, n[who].id))
				}
			}); err != nil {
				t.Fatalf("%s, turn %d: %v", name, turn, err)
			}
			later := testStart.Add(25 * time.Hour)
			gone := n[who].table.Expire(later, n[who].members)
			if held := describeRecord(n[1-who], "j/web") == "a tombstone"; len(gone) > 0 && !held {
				t.Errorf("removed by %s after turn %d: dropped %v, which the other side does not hold", name, turn, gone)
			}
		}
	}
}

func TestBothWaysKeepsEverything(t *testing.T) {
	a, b := newSide("a", jobRecord("x", 7, 1, "a")), newSide("b", jobRecord("y", 8, 1, "b"))
	a.table.SetMeta(gossip.Meta{Floor: 500})
	b.table.SetMeta(gossip.Meta{Floor: 400})
	mustSync(t, testStart, a, b)
	expectRecord(t, "the record", "j/x", a, b)
	expectRecord(t, "the record", "j/y", a, b)
	if got := b.table.Meta().Floor; got != 500 {
		t.Errorf("floor %d, want the greater, 500", got)
	}
}

func TestOnlyWhatIsOlderThanTheFloorIsSetAside(t *testing.T) {
	a, b := newSide("a", jobRecord("old", 7, 1, "a"), jobRecord("young", 900, 1, "a"),
		gossip.Record{Key: "m/a", Stamp: gossip.Stamp{Writer: "a"}}), newSide("b")
	b.table.SetMeta(gossip.Meta{Floor: 500, LastSync: 600})
	mustSync(t, testStart, b, a)
	expectRecord(t, "nothing", "j/old", a, b)
	expectRecord(t, "the record", "j/young", a, b)
	expectRecord(t, "the record", "m/a", a, b)
}

func TestFloorFromTheFutureIsIgnored(t *testing.T) {
	a, b := newSide("a", jobRecord("web", 7, 1, "a")), newSide("b")
	b.table.SetMeta(gossip.Meta{Floor: testStart.Add(time.Hour).UnixMilli(), LastSync: testStart.UnixMilli()})
	mustSync(t, testStart, a, b)
	expectRecord(t, "the record", "j/web", a, b)
	if got := a.table.Meta().Floor; got != 0 {
		t.Errorf("floor %d, want 0", got)
	}
}

func TestSyncedIsTheLeastHeard(t *testing.T) {
	tbl := tableOf(testStart)
	tbl.SetMeta(gossip.Meta{LastSync: 90, Floor: 40, Heard: map[string]int64{"a": 50, "b": 70, "forgotten": 30}})
	for _, c := range []struct {
		members []gossip.Member
		want    int64
	}{
		{nil, 90},
		{[]gossip.Member{{ID: "a"}, {ID: "b"}}, 50},
		{[]gossip.Member{{ID: "a", Joined: 60}, {ID: "b"}}, 60},
		{[]gossip.Member{{ID: "b"}, {ID: "c", Joined: 80}}, 70},
		{[]gossip.Member{{ID: "b", Joined: 95}}, 90},
		{[]gossip.Member{{ID: "c"}}, 0},
		{[]gossip.Member{{ID: "b"}, {ID: "forgotten"}}, 70},
		{[]gossip.Member{{ID: "b"}, {ID: "forgotten", Joined: 60}}, 60},
	} {
		if got := tbl.Synced(c.members); got != c.want {
			t.Errorf("Synced(%v) = %d, want %d", c.members, got, c.want)
		}
	}
}

// A member died long ago, and the others have given it up. A node that has just started counts it
// again. It must not conclude from this that it has missed removals itself when another node comes
// back.
func TestDeadMemberMakesNobodyAbsent(t *testing.T) {
	n := newSides(3)
	here, away, dead := n[0], n[1], n[2]
	hours := func(h int) int64 { return testStart.Add(time.Duration(h) * time.Hour).UnixMilli() }
	now := time.UnixMilli(hours(400))
	away.table.SetMeta(gossip.Meta{
		Floor: hours(180), LastSync: hours(300), Heard: map[string]int64{here.id: hours(300), dead.id: hours(0)},
	})
	away.table.Merge(now, jobRecord("web", 7, 1, away.id))
	here.table.SetMeta(gossip.Meta{
		Floor: hours(310), LastSync: hours(400), Heard: map[string]int64{away.id: hours(300), dead.id: hours(0)},
	})
	here.restart(now, nil)
	mustSync(t, now, away, here)
	expectRecord(t, "nothing", "j/web", here, away)
	if len(away.aside) != 1 {
		t.Errorf("set aside %v, want the job", away.aside)
	}
}

// A member was away when a tombstone expired, and never had the removed record. It still gets the
// tombstone, since it could otherwise get the record from another node that was away.
func TestExpiredTombstoneReachesAllMembers(t *testing.T) {
	n := newSides(3)
	n[0].table.Merge(testStart, jobRecord("web", 7, 1, "0"))
	mustSync(t, testStart, n[0], n[1]) // node 1 has the job, node 2 does not
	job, _ := n[0].table.Get("j/web")
	n[0].table.Merge(testStart, tombstoneOf(job, testStart, "0"))
	later := testStart.Add(30 * time.Hour)
	mustSync(t, later, n[0], n[2])
	expectRecord(t, "a tombstone", "j/web", n[2])
	mustSync(t, later, n[2], n[1])
	expectRecord(t, "a tombstone", "j/web", n[1])
	mustSync(t, later, n[0], n[1])
	for range 2 {
		for i, s := range n {
			mustSync(t, later, s, n[(i+1)%3])
			s.table.Expire(later, s.members)
		}
	}
	expectRecord(t, "nothing", "j/web", n...)
}

// Node 1 returns with an old record of a task after the job's tombstone has expired. Node 2 stays
// down, so the tombstone and its children remain in the table.
func TestChildrenOfExpiredTombstoneConverge(t *testing.T) {
	for initiator := range 2 {
		n := newSides(3)
		job := jobRecord("web", 7, 1, "0")
		n[0].table.Merge(testStart, job, slotRecord("web", 7, 1, 1, "0"))
		mustSync(t, testStart, n[0], n[1])

		want := slotRecord("web", 7, 1, 2, "0")
		n[0].table.Merge(testStart, tombstoneOf(job, testStart, "0"), want)

		// A push brings the tombstone first, so that neither digest covers the task.
		later := testStart.Add(30 * time.Hour)
		n[1].table.Merge(later, tombstoneOf(job, testStart, "0"))
		mustSync(t, later, n[initiator], n[1-initiator])

		if got, _ := n[1].table.Get(want.Key); got.Stamp != want.Stamp {
			t.Errorf("after a sync that node %d began: got %v, want %v", initiator, got, want)
		}
	}
}
