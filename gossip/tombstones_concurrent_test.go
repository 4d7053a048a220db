package gossip_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// Two nodes were away for a long time. They sync with each other while one of them also syncs with
// a node that was here, at any point of that sync. Removed records must not come back through the
// node in the middle, which gets them again from the other one just when it has learned of all
// removals.
func TestConcurrentSyncsBringNothingBack(t *testing.T) {
	floor := testStart.Add(time.Hour)
	now := floor.Add(26 * time.Hour)
	for turn := 1; turn <= 6; turn++ {
		for _, order := range [][4]int{{1, 2, 0, 1}, {2, 1, 0, 1}, {1, 2, 1, 0}, {2, 1, 1, 0}} {
			t.Run(fmt.Sprintf("turn %d of %d with %d, %d with %d meanwhile", turn, order[0], order[1], order[2], order[3]),
				func(t *testing.T) {
					n := newSides(3)
					n[0].table.SetMeta(gossip.Meta{
						Floor: floor.UnixMilli(), LastSync: now.UnixMilli(),
						Heard: map[string]int64{n[1].id: now.UnixMilli(), n[2].id: now.UnixMilli()},
					})
					n[0].table.Merge(now, jobRecord("kept", 5, 1, "0"))
					for i, s := range n[1:] {
						s.table.SetMeta(gossip.Meta{
							LastSync: testStart.UnixMilli(),
							Heard:    map[string]int64{n[0].id: testStart.UnixMilli(), n[2-i].id: testStart.UnixMilli()},
						})
						s.table.Merge(now, jobRecord("web", 7, 1, "1"), slotRecord("web", 7, 1, 1, "1"),
							jobRecord("kept", 5, 1, "0"), jobRecord("new"+s.id, uint64(now.UnixMilli()), 1, s.id))
					}
					_, err := runSyncWith(now, n[order[0]], n[order[1]], func(after int) {
						if after == turn {
							mustSync(t, now, n[order[2]], n[order[3]])
						}
					})
					t.Logf("the sync beside: %v", err)
					for range 2 {
						mustSync(t, now, n[1], n[0])
						mustSync(t, now, n[2], n[1])
						mustSync(t, now, n[0], n[2])
					}
					expectRecord(t, "nothing", "j/web", n...)
					for _, key := range []string{"j/kept", "j/new" + n[1].id, "j/new" + n[2].id} {
						expectRecord(t, "the record", key, n...)
					}
					for _, s := range n[1:] {
						if len(s.aside) < 2 || s.aside[0].Key != "j/web" {
							t.Errorf("node %s set aside %v, want the job and its slot", s.id, s.aside)
						}
					}
				})
		}
	}
}

// A new node syncs at the same time with a node that was here and one that was away. The latter
// sees that the new node knows of no removals, and gives it removed records. They must not reach
// the node that was here.
func TestNewNodeBetweenTwoBringsNothingBack(t *testing.T) {
	floor := testStart.Add(time.Hour)
	now := floor.Add(26 * time.Hour)
	for turn := 1; turn <= 6; turn++ {
		for _, order := range [][4]int{{0, 1, 0, 2}, {0, 1, 2, 0}, {1, 0, 0, 2}, {1, 0, 2, 0}, {0, 2, 0, 1},
			{0, 2, 1, 0}, {2, 0, 0, 1}, {2, 0, 1, 0}} {
			t.Run(fmt.Sprintf("turn %d of %d with %d, %d with %d meanwhile", turn, order[0], order[1], order[2], order[3]),
				func(t *testing.T) {
					n := newSides(3)
					fresh, here, away := n[0], n[1], n[2]
					here.table.SetMeta(gossip.Meta{
						Floor: floor.UnixMilli(), LastSync: now.UnixMilli(),
						Heard: map[string]int64{fresh.id: now.UnixMilli(), away.id: now.UnixMilli()},
					})
					here.table.Merge(now, jobRecord("kept", 5, 1, "0"))
					away.table.SetMeta(gossip.Meta{
						LastSync: testStart.UnixMilli(), Heard: map[string]int64{here.id: testStart.UnixMilli()},
					})
					away.table.Merge(now, jobRecord("web", 7, 1, "1"), jobRecord("kept", 5, 1, "0"))
					_, err := runSyncWith(now, n[order[0]], n[order[1]], func(after int) {
						if after == turn {
							_, err := runSync(now, n[order[2]], n[order[3]])
							t.Logf("the sync meanwhile: %v", err)
						}
					})
					t.Logf("the sync beside: %v", err)
					for range 2 {
						mustSync(t, now, fresh, here)
						expectRecord(t, "nothing", "j/web", here)
						mustSync(t, now, away, fresh)
						mustSync(t, now, here, away)
					}
					expectRecord(t, "nothing", "j/web", n...)
					expectRecord(t, "the record", "j/kept", n...)
				})
		}
	}
}

// A node that is no longer a member comes back with a job that was removed while it was away.
// During their sync, the other node drops the tombstone that it has just offered.
func TestDropDuringASyncBringsNothingBack(t *testing.T) {
	now := testStart.Add(26 * time.Hour)
	for turn := 1; turn <= 6; turn++ {
		for first := range 2 {
			t.Run(fmt.Sprintf("turn %d, begun by %d", turn, first), func(t *testing.T) {
				n := newSides(2)
				here, away := n[0], n[1]
				here.members = nil
				here.table.SetMeta(gossip.Meta{LastSync: now.UnixMilli()})
				here.table.Merge(testStart.Add(time.Hour), tombstoneOf(jobRecord("web", 7, 1, "1"), testStart.Add(time.Hour), "0"))
				away.table.SetMeta(gossip.Meta{LastSync: testStart.UnixMilli(), Heard: map[string]int64{here.id: testStart.UnixMilli()}})
				away.table.Merge(now, jobRecord("web", 7, 1, "1"))
				_, err := runSyncWith(now, n[first], n[1-first], func(after int) {
					if after == turn {
						here.table.Expire(now, nil)
					}
				})
				t.Logf("the sync: %v", err)
				here.table.Expire(now, nil)
				for range 2 {
					mustSync(t, now, here, away)
					away.table.Expire(now, nil)
				}
				expectRecord(t, "nothing", "j/web", n...)
			})
		}
	}
}
