package replicate_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
)

// newIdlePair returns a primary and a node with a copy, after an update in which nothing had changed.
func newIdlePair(t *testing.T) (primary, b *node) {
	t.Helper()
	primary, b = newPair(t)
	primary.write(t, "db", "rows", "1")
	primary.settle(t, b)
	return primary, b
}

func (n *node) timelinePath(t *testing.T) string {
	t.Helper()
	parent, err := paths.Open(n.At("db"))
	testkit.Must(t, err)
	defer parent.Close()
	return filepath.Join(parent.Name(), parent.Sibling(string(paths.TimelineFile)))
}

// restart replaces a primary's replicator. Closing one saves nothing, so this is also what a power cut leaves.
func (n *node) restart(t *testing.T) {
	n.Close()
	n.setFreezer(t, n)
}

func TestWhenTimelineIsSaved(t *testing.T) {
	primary, b := newIdlePair(t)
	path := primary.timelinePath(t)
	wantSaved := func(when string, want bool, request replicate.Update) {
		t.Helper()
		before := testkit.Read(t, path)
		out, err := primary.Update(t.Context(), request)
		testkit.Must(t, errors.Join(err, out.Failed[b.Host.ID()]))
		if got := testkit.Read(t, path) != before; got != want {
			t.Errorf("saved %s: got %t, want %t", when, got, want)
		}
	}
	wantSaved("without a change", false, updateFor(b))

	primary.ahead.Store(int64(11 * time.Minute))
	b.ahead.Store(int64(11 * time.Minute))
	primary.update(t, b) // confirms the jump of the clock
	wantSaved("after eleven minutes", true, updateFor(b))

	primary.write(t, "db", "rows", "2")
	wantSaved("after a change", true, updateFor(b))

	primary.write(t, "db", "rows", "3")
	stopped := updateFor(b)
	stopped.TasksStopped = true
	wantSaved("for stopped tasks", true, stopped)

	testkit.Must(t, os.MkdirAll(path+".new/obstacle", 0o700))
	primary.write(t, "db", "rows", "4")
	primary.settle(t, b)
	testkit.Must(t, os.RemoveAll(path+".new"))
	wantSaved("after a failure", true, updateFor(b))
	wantSaved("again", false, updateFor(b))
}

func TestIdleCopyFollowsRestartedPrimary(t *testing.T) {
	primary, b := newIdlePair(t)
	before := b.snapshotTime(t)
	primary.restart(t)
	primary.write(t, "db", "rows", "2")
	primary.update(t, b)

	events := b.eventTexts()
	at := b.promote(t)
	if got := b.read(t, "db", "rows"); got != "2" || !at.After(before) || events != "" {
		t.Errorf("got %q of %v and the events %q, want 2 of a time after %v and no event", got, at, events, before)
	}
}

func TestIdleCopyRefusesPrimaryFromBackup(t *testing.T) {
	primary, b := newIdlePair(t)
	backup := testkit.Read(t, primary.timelinePath(t))
	primary.write(t, "db", "rows", "2")
	primary.settle(t, b)

	primary.restart(t)
	primary.write(t, "db", "rows", "1")
	testkit.Write(t, primary.timelinePath(t), backup)
	out, _ := primary.Update(t.Context(), updateFor(b))
	if got := out.Failed[b.Host.ID()]; !errors.Is(got, replicate.ErrNewer) {
		t.Errorf("got %v, want %v", got, replicate.ErrNewer)
	}
}

func TestFailoverOfIdleVolumeReportsLastUpdate(t *testing.T) {
	primary, b := newIdlePair(t)
	want := primary.update(t, b).SnapshotTime
	if got := b.promote(t); !got.Equal(want) {
		t.Errorf("got data of %v, want %v", got, want)
	}
}

// A failover chooses the copy with the latest time, so newer data must get a later time than the copy that is down.
func TestRestartWithSlowClockDatesDataAfterIdleCopy(t *testing.T) {
	nodes := newNodes(t, 3)
	primary, absent, fresh := nodes[0], nodes[1], nodes[2]
	primary.write(t, "db", "rows", "1")
	primary.settle(t, absent)
	for _, n := range nodes {
		n.ahead.Store(int64(5 * time.Minute))
	}
	primary.update(t, absent) // confirms the jump of the clock
	stale := primary.update(t, absent).SnapshotTime

	primary.restart(t)
	primary.ahead.Store(0)
	primary.write(t, "db", "rows", "2")
	if got := primary.update(t, fresh).SnapshotTime; !got.After(stale) {
		t.Errorf("got the snapshot time %v, want one after %v", got, stale)
	}
}
