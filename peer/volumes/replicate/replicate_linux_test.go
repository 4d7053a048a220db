package replicate_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
)

type node struct {
	*replicate.Replicator
	*volumetest.Node
	locks    paths.Locks
	frozen   int          // how often containers were frozen
	holding  bool         // containers are frozen now
	tenure   atomic.Int64 // the tenure of the primary, as far as the node knows
	ahead    atomic.Int64 // how far its clock is ahead, as a time.Duration
	barred   atomic.Bool  // the node accepts no copies
	original atomic.Bool  // its volumes are recorded as plain ones

	mu     sync.Mutex // guards the fields below
	events []string
}

func (n *node) notify(_ string, _ api.EventType, text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.events = append(n.events, text)
}

// eventTexts returns the texts of all events.
func (n *node) eventTexts() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Join(n.events, "\n")
}

func (n *node) now() time.Time { return time.Now().Add(time.Duration(n.ahead.Load())) }

// Freeze implements runtime.Freezer.
func (n *node) Freeze(context.Context, []string, time.Duration) (func() (time.Duration, error), error) {
	n.frozen, n.holding = n.frozen+1, true
	return func() (time.Duration, error) { n.holding = false; return time.Millisecond, nil }, nil
}

// newNodes returns nodes, the first of which is the primary of the volumes.
func newNodes(t *testing.T, n int) (nodes []*node) {
	t.Helper()
	for _, one := range volumetest.New(t, n) {
		n := &node{Node: one}
		n.Replicator = replicate.Open(replicate.Config{
			Engine: one.Engine, Freezer: n, Tunnel: one.Tunnel, Log: testkit.Quiet(),
			Locks: &n.locks, Aside: one.Saver(), Now: n.now, Notify: n.notify,
			VolumeInfo: func(string) replicate.VolumeInfo {
				return replicate.VolumeInfo{Node: "node", Tenure: fmt.Sprint(n.tenure.Load()), IsOriginal: n.original.Load()}
			},
			Prepare: func(context.Context, string) error { return nil }, Accepts: func(name string, _ peer.ID) (int64, bool) {
				return map[string]int64{"db": 7, "log": 8}[name], !n.barred.Load()
			},
		})
		t.Cleanup(n.Close)
		nodes = append(nodes, n)
	}
	nodes[0].make(t, volumes...)
	return nodes
}

// newPair returns the primary of the volumes, and another node.
func newPair(t *testing.T) (primary, b *node) {
	t.Helper()
	nodes := newNodes(t, 2)
	return nodes[0], nodes[1]
}

func (n *node) make(t *testing.T, volumes ...string) {
	t.Helper()
	for _, name := range volumes {
		_, err := n.MakeVolume(t.Context(), api.Volume{Source: name}, 1)
		testkit.Must(t, err)
	}
}

// write changes a volume as a task does.
func (n *node) write(t *testing.T, volume, name, content string) {
	t.Helper()
	testkit.Must(t, os.WriteFile(filepath.Join(n.At(volume), name), []byte(content), 0o600))
}

// read returns what a file of a volume begins with.
func (n *node) read(t *testing.T, volume, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(n.At(volume), name))
	if os.IsNotExist(err) {
		return "none"
	}
	testkit.Must(t, err)
	return string(b[:min(10, len(b))])
}

var volumes = []string{"db", "log"}

// update updates the copies on other nodes, and fails the test if one is not current afterwards.
func (n *node) update(t *testing.T, to ...*node) replicate.UpdateResult {
	t.Helper()
	out, err := n.Update(t.Context(), updateFor(to...))
	testkit.Must(t, err)
	for id, why := range out.Failed {
		t.Fatalf("the copy on %s: %v", id, why)
	}
	return out
}

// settle waits until other nodes have applied all updates. It sends an empty one, which is answered only after that.
func (n *node) settle(t *testing.T, to ...*node) {
	t.Helper()
	for before := -1; n.frozen != before; n.update(t, to...) {
		before = n.frozen
	}
}

func updateFor(to ...*node) replicate.Update {
	u := replicate.Update{Volumes: volumes, MaxPause: time.Minute}
	for _, one := range to {
		u.To = append(u.To, one.Host.ID())
	}
	return u
}

func (n *node) snapshotTime(t *testing.T) time.Time {
	t.Helper()
	at, err := n.SnapshotTime(t.Context(), volumes)
	testkit.Must(t, err)
	return at
}

// promote turns the copies into plain volumes, and returns their snapshot time.
func (n *node) promote(t *testing.T) time.Time {
	t.Helper()
	at, err := n.Promote(t.Context(), volumes)
	testkit.Must(t, err)
	return at
}

// demote turns the volumes of a former primary into copies.
func (n *node) demote(t *testing.T, d replicate.Demotion) {
	t.Helper()
	d.Volumes = volumes
	if demoted, err := n.Demote(t.Context(), d); err != nil || !slices.Equal(demoted, volumes) {
		t.Fatalf("%v have become copies, %v; want %v", demoted, err, volumes)
	}
}

func TestCopies(t *testing.T) {
	nodes := newNodes(t, 3)
	primary, b, c := nodes[0], nodes[1], nodes[2]
	primary.write(t, "db", "rows", "1")
	primary.write(t, "db", "large", strings.Repeat("x", 3<<20))
	primary.write(t, "log", "lines", "1")
	if !b.snapshotTime(t).IsZero() {
		t.Error("a node without a copy has a moment of it")
	}
	first := primary.update(t, b, c)
	if first.Incarnations[b.Host.ID()]["log"] != 8 || first.Pause == 0 || !b.snapshotTime(t).Equal(first.SnapshotTime) || !c.snapshotTime(t).Equal(first.SnapshotTime) {
		t.Errorf("the first copies: %+v; they say %v and %v", first, b.snapshotTime(t), c.snapshotTime(t))
	}
	if got := b.read(t, "db", "rows"); got != "none" {
		t.Errorf("the volume of the copy has %q, and should be empty until it is taken", got)
	}

	idle := primary.update(t, b, c)
	if idle.Pause != 0 || primary.frozen != 1 || !idle.SnapshotTime.After(first.SnapshotTime) || !b.snapshotTime(t).Equal(idle.SnapshotTime) {
		t.Errorf("without a change: %+v after %d pauses; the copy says %v", idle, primary.frozen, b.snapshotTime(t))
	}

	primary.write(t, "db", "rows", "2")
	primary.write(t, "log", "lines", "2")
	second := primary.update(t, b, c)
	primary.write(t, "db", "rows", "3")
	at := b.promote(t)
	if got := b.read(t, "db", "rows") + b.read(t, "log", "lines") + b.read(t, "db", "large"); got != "22xxxxxxxxxx" ||
		!at.Equal(second.SnapshotTime) || !b.snapshotTime(t).Equal(at) {
		t.Errorf("the copy has %q of %v, want that of %v", got, at, second.SnapshotTime)
	}
	if again, err := b.Promote(t.Context(), volumes); err != nil || !again.Equal(at) || b.read(t, "db", "rows") != "2" {
		t.Errorf("the second time: %v, %v", again, err)
	}
	b.write(t, "db", "rows", "4")
	if !b.snapshotTime(t).IsZero() {
		t.Error("volumes that a task has changed count as a copy")
	}

	primary.demote(t, replicate.Demotion{TasksLeftAt: time.Now()})
	back := b.update(t, primary)
	if got := primary.read(t, "db.aside1", "rows") + primary.read(t, "log.aside2", "lines"); got != "3none" {
		t.Errorf("the earlier home has set aside %q; want what was written last, and nothing of the volume that was copied whole", got)
	}
	if !primary.snapshotTime(t).Equal(back.SnapshotTime) {
		t.Errorf("the earlier home has a copy of %v, want %v", primary.snapshotTime(t), back.SnapshotTime)
	}
	testkit.Must(t, primary.Delete(t.Context(), "db", 1, erase.UserRequested))
	if !primary.snapshotTime(t).IsZero() {
		t.Error("there is still a copy after Delete")
	}
}

// Directories of one project lie side by side. Each has a copy and metadata files of its own.
func TestNeighbours(t *testing.T) {
	primary, b := newPair(t)
	primary.Flat = true
	for _, name := range volumes {
		testkit.Must(t, os.MkdirAll(primary.At(name), 0o755))
		primary.write(t, name, "file", name)
	}
	at := primary.update(t, b).SnapshotTime
	primary.demote(t, replicate.Demotion{TasksLeftAt: at, FinalSnapshotTime: at})
	if got := primary.promote(t); !got.Equal(at) || primary.read(t, "db", "file")+primary.read(t, "log", "file") != "dblog" {
		t.Errorf("the earlier home has %q and %q of %v, want db and log of %v",
			primary.read(t, "db", "file"), primary.read(t, "log", "file"), got, at)
	}
}

// TestLater has one node do its initial sync while another is already in sync, and one lose its connection.
func TestLater(t *testing.T) {
	nodes := newNodes(t, 3)
	primary, b, c := nodes[0], nodes[1], nodes[2]
	primary.write(t, "db", "rows", "1")
	primary.write(t, "log", "lines", strings.Repeat("1", 100_000))
	primary.update(t, b)
	for i, change := range []string{"2", "3", "4"} {
		primary.write(t, "db", "rows", change)
		primary.write(t, "log", "lines", strings.Repeat(change, 100_000-i*10_000))
		if i == 1 {
			testkit.Must(t, b.Tunnel.Close())
			testkit.Must(t, b.Host.Close())
		}
		var out replicate.UpdateResult
		var err error
		for { // the initial sync runs in the background
			out, err = primary.Update(t.Context(), updateFor(b, c))
			if err != nil || out.Failed[c.Host.ID()] == nil {
				break
			}
		}
		testkit.Must(t, err)
		if (out.Failed[b.Host.ID()] == nil) != (i == 0) || !c.snapshotTime(t).Equal(out.SnapshotTime) {
			t.Errorf("update %d: %+v; the copy says %v", i, out, c.snapshotTime(t))
		}
	}
	c.promote(t)
	if got := c.read(t, "db", "rows") + c.read(t, "log", "lines"); got != "44444444444" {
		t.Errorf("the copy has %q", got)
	}
}

// A node that should no longer have a copy accepts no further delta, not even on an open connection.
func TestOnlyWhoIsToHaveACopyTakesIt(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "a", "one")
	b.barred.Store(true)
	out, _ := primary.Update(t.Context(), updateFor(b))
	if why := out.Failed[b.Host.ID()]; why == nil || !strings.Contains(why.Error(), "does not expect a copy") {
		t.Errorf("the first update ends with %v, want a refusal", why)
	}
	b.barred.Store(false)
	primary.update(t, b)
	was := b.snapshotTime(t)
	primary.write(t, "db", "a", "two")
	b.barred.Store(true)
	if out, _ := primary.Update(t.Context(), updateFor(b)); out.Failed[b.Host.ID()] == nil {
		t.Error("a node that is not to have a copy any more was brought up to date")
	}
	if at := b.snapshotTime(t); !at.Equal(was) {
		t.Errorf("the copy shows %s, want %s", at, was)
	}
}

// A primary has to know which nodes can never have a copy, so that it chooses others.
func TestDataOfSomebodyElseStay(t *testing.T) {
	primary, b := newPair(t)
	b.make(t, "db")
	b.write(t, "db", "a", "mine")
	out, _ := primary.Update(t.Context(), updateFor(b))
	if why := out.Failed[b.Host.ID()]; !errors.Is(why, replicate.ErrRefused) || b.read(t, "db", "a") != "mine" {
		t.Errorf("the update ends with %v, and the volume has %q; want a refusal, and the volume as it was", why, b.read(t, "db", "a"))
	}
}

// TestTooLate gives the paused round too little time. The copy stays as it was, and the next snapshot has all changes.
func TestTooLate(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "rows", "1")
	first := primary.update(t, b)
	primary.write(t, "db", "rows", "2")
	primary.write(t, "log", "lines", "2")
	short := updateFor(b)
	short.MaxPause = 1
	out, err := primary.Update(t.Context(), short)
	if err == nil || !strings.Contains(err.Error(), "--max-pause") || !out.SnapshotTime.Equal(first.SnapshotTime) || !b.snapshotTime(t).Equal(first.SnapshotTime) {
		t.Errorf("with a pause of 1 ns: %+v, %v; the copy says %v", out, err, b.snapshotTime(t))
	}
	frozen := primary.frozen
	if _, err := primary.Update(t.Context(), short); err == nil || primary.frozen != frozen {
		t.Errorf("soon afterwards, containers were held again for nothing (%v)", err)
	}
	second := primary.update(t, b) // with more time
	at := b.promote(t)
	if got := b.read(t, "db", "rows") + b.read(t, "log", "lines"); got != "22" || !at.Equal(second.SnapshotTime) {
		t.Errorf("the copy has %q of %v, want that of %v", got, at, second.SnapshotTime)
	}
}

// TestBusy has a node that takes long to answer the first message.
func TestBusy(t *testing.T) {
	testkit.Long(t)
	replicate.SetKeepaliveInterval(time.Millisecond)
	primary, b := newPair(t)
	primary.write(t, "db", "large", strings.Repeat("x", 100<<20))
	primary.update(t, b)
	primary.Break()
	b.Break()
	began := time.Now()
	out := primary.update(t, b) // b reads what it has
	if !b.snapshotTime(t).Equal(out.SnapshotTime) || time.Since(began) < 5*time.Millisecond {
		t.Errorf("after %s the copy shows %v, want %v", time.Since(began), b.snapshotTime(t), out.SnapshotTime)
	}
}

// TestClockSetBack has nodes whose clocks were ahead. The next snapshot has the latest time all the same.
func TestClockSetBack(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "rows", "1")
	primary.ahead.Store(int64(time.Hour))
	b.ahead.Store(int64(time.Hour))
	ahead := primary.update(t, b).SnapshotTime
	primary.ahead.Store(0)
	b.ahead.Store(0)
	primary.Break()
	b.Break()
	primary.write(t, "db", "rows", "2")
	out := primary.update(t, b)
	at := b.promote(t)
	if got := b.read(t, "db", "rows"); got != "2" || !at.Equal(out.SnapshotTime) || !at.After(ahead) {
		t.Errorf("the copy has %q of %v, after one of %v", got, at, ahead)
	}
}

// TestRestore restores earlier snapshots while the copy is being updated.
func TestRestore(t *testing.T) {
	primary, b := newPair(t)
	var times []time.Time
	for _, rows := range []string{"1", "2", "3"} {
		primary.write(t, "db", "rows", rows)
		primary.write(t, "db", "only"+rows, rows)
		times = append(times, primary.update(t, b).SnapshotTime)
		testkit.Must(t, os.Remove(filepath.Join(primary.At("db"), "only"+rows)))
	}
	primary.settle(t, b)
	past, err := b.Snapshots(t.Context(), "db")
	testkit.Must(t, err)
	for _, at := range times {
		if !slices.ContainsFunc(past, at.Equal) {
			t.Fatalf("the copy remembers %v, want also %v", past, at)
		}
	}
	b.make(t, "old", "used")
	testkit.Must(t, b.Restore(t.Context(), "db", "old", times[1]))
	if got := b.read(t, "old", "rows") + b.read(t, "old", "only1") + b.read(t, "old", "only2"); got != "2none2" {
		t.Errorf("the second moment has %q, want 2, no first file and a second one", got)
	}
	b.write(t, "old", "rows", "mine")
	primary.write(t, "db", "rows", "4")
	last := primary.update(t, b)
	if got := b.read(t, "old", "rows"); got != "mine" {
		t.Errorf("after an update of the copy, what was restored has %q", got)
	}
	if at, err := b.Promote(t.Context(), volumes); err != nil || !at.Equal(last.SnapshotTime) || b.read(t, "db", "rows") != "4" {
		t.Errorf("after a restore, the copy has %q of %v, %v", b.read(t, "db", "rows"), at, err)
	}

	b.write(t, "used", "file", "x")
	if err := b.Restore(t.Context(), "db", "used", times[0]); err == nil || b.read(t, "used", "file") != "x" {
		t.Errorf("a restore over other data: %v, and they are %q", err, b.read(t, "used", "file"))
	}
}
