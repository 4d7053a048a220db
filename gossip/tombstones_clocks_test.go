package gossip_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// afterAbsence returns a node that was here, and one that comes back after 50 hours. An hour after it
// went away, its job web was removed, and the tombstone has been dropped.
func afterAbsence() (now time.Time, here, away *syncSide) {
	now = testStart.Add(50 * time.Hour)
	n := newSides(2)
	here, away = n[0], n[1]
	here.table.SetMeta(gossip.Meta{
		Floor: testStart.Add(time.Hour).UnixMilli(), LastSync: now.UnixMilli(),
		Heard: map[string]int64{away.id: now.UnixMilli()},
	})
	away.table.SetMeta(gossip.Meta{LastSync: testStart.UnixMilli(), Heard: map[string]int64{here.id: testStart.UnixMilli()}})
	away.table.Merge(now, jobRecord("web", 7, 1, away.id))
	return now, here, away
}

// If the clock of one side is behind the time of the removal, nobody can tell who missed it. So the
// nodes refuse to sync until the clock is right.
func TestSlowClockBringsNothingBack(t *testing.T) {
	for i := range 4 {
		now, here, away := afterAbsence()
		slow, begins, other := away, here, away
		if i%2 == 1 {
			slow = here
		}
		if i > 1 {
			begins, other = away, here
		}
		slow.slow = 51 * time.Hour
		if _, err := runSync(now, begins, other); err == nil || !strings.Contains(err.Error(), "clocks") {
			t.Errorf("begun by %s, with a slow clock of %s: %v, want an error about the clocks", begins.id, slow.id, err)
		}
		expectRecord(t, "nothing", "j/web", here)
		expectRecord(t, "the record", "j/web", away)
		slow.slow = 0
		mustSync(t, now, begins, other)
		expectRecord(t, "nothing", "j/web", here, away)
		if len(away.aside) != 1 {
			t.Errorf("begun by %s, after a slow clock of %s: set aside %v, want the job", begins.id, slow.id, away.aside)
		}
	}
}

// A floor from a clock that was ahead is ignored: the node still syncs, and learns the true floor.
func TestFloorOfAFastClockIsReplaced(t *testing.T) {
	now, here, away := afterAbsence()
	was := newSide("was fast")
	was.table.SetMeta(gossip.Meta{Floor: now.Add(1000 * time.Hour).UnixMilli(), LastSync: now.UnixMilli()})
	mustSync(t, now, here, was)
	if got, want := was.table.Meta().Floor, here.table.Meta().Floor; got != want {
		t.Errorf("floor %d, want that of the others, %d", got, want)
	}
	mustSync(t, now, away, was)
	expectRecord(t, "nothing", "j/web", was, away)
}

// Clocks that differ by some seconds do not matter, even if the removal fell into these seconds.
func TestClocksSecondsApartBringNothingBack(t *testing.T) {
	now, here, away := afterAbsence()
	went := time.UnixMilli(here.table.Meta().Floor).Add(20 * time.Second).UnixMilli() // by a clock that is half a minute ahead
	away.table.SetMeta(gossip.Meta{LastSync: went, Heard: map[string]int64{here.id: went}})
	mustSync(t, now, away, here)
	expectRecord(t, "nothing", "j/web", here, away)
	if len(away.aside) != 1 {
		t.Errorf("set aside %v, want the job", away.aside)
	}
}

// Times noted by a clock that was ahead are replaced by the present time.
func TestTimesOfAFastClockAreReplaced(t *testing.T) {
	now, here, away := afterAbsence()
	ahead := now.Add(10000 * time.Hour).UnixMilli()
	here.table.SetMeta(gossip.Meta{LastSync: ahead, Heard: map[string]int64{away.id: ahead}})
	mustSync(t, now, here, away)
	if got, want := here.table.Synced(here.members), now.UnixMilli(); got != want {
		t.Errorf("synced up to %d, want now, %d", got, want)
	}
}
