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
	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/peer/volume/replicate"
	"github.com/exitae337/orchestergo/peer/volume/volumetest"
)

type node struct {
	*replicate.Copies
	*volumetest.Node
	frozen  int          // how often containers were held
	holding bool         // containers stand still
	tenure  atomic.Int64 // of the home, as far as the node knows
	ahead   atomic.Int64 // how far its clock is, as a time.Duration
	barred  atomic.Bool  // the node is to have no copies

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

// Freeze is that of runtime.Freezer.
func (n *node) Freeze(context.Context, []string, time.Duration) (func() (time.Duration, error), error) {
	n.frozen, n.holding = n.frozen+1, true
	return func() (time.Duration, error) { n.holding = false; return time.Millisecond, nil }, nil
}

// newNodes returns nodes, the first of which is the home of the volumes.
func newNodes(t *testing.T, n int) (nodes []*node) {
	t.Helper()
	for _, one := range volumetest.New(t, n) {
		n := &node{Node: one}
		n.Copies = replicate.Open(replicate.Config{
			Engine: one.Engine, Freezer: n, Links: one.Links, Log: testkit.Quiet(), Turns: &paths.Turns{}, Aside: one.Saver(), Now: n.now, Notify: n.notify,
			Known:   func(string) replicate.Known { return replicate.Known{Tenure: fmt.Sprint(n.tenure.Load())} },
			Prepare: func(context.Context, string) error { return nil }, Takes: func(name string, _ peer.ID) (int64, bool) {
				return map[string]int64{"db": 7, "log": 8}[name], !n.barred.Load()
			},
		})
		t.Cleanup(n.Close)
		nodes = append(nodes, n)
	}
	nodes[0].make(t, volumes...)
	return nodes
}

// newPair returns the home of the volumes, and another node.
func newPair(t *testing.T) (home, b *node) {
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

// update brings the copies on other nodes up to date, and fails the test if one is not.
func (n *node) update(t *testing.T, to ...*node) replicate.Updated {
	t.Helper()
	out, err := n.Update(t.Context(), updateFor(to...))
	testkit.Must(t, err)
	for id, why := range out.Failed {
		t.Fatalf("the copy on %s: %v", id, why)
	}
	return out
}

// settle waits until the copies on other nodes have carried out all updates: one without a change is answered after that.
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
	at, err := n.Moment(t.Context(), volumes)
	testkit.Must(t, err)
	return at
}

// promote makes the copies plain volumes, and returns the moment that they show.
func (n *node) promote(t *testing.T) time.Time {
	t.Helper()
	at, err := n.Take(t.Context(), volumes)
	testkit.Must(t, err)
	return at
}

// demote makes copies of the volumes of an earlier home.
func (n *node) demote(t *testing.T, d replicate.Demotion) {
	t.Helper()
	d.Volumes = volumes
	if demoted, err := n.Demote(t.Context(), d); err != nil || !slices.Equal(demoted, volumes) {
		t.Fatalf("%v have become copies, %v; want %v", demoted, err, volumes)
	}
}

func TestCopies(t *testing.T) {
	nodes := newNodes(t, 3)
	home, b, c := nodes[0], nodes[1], nodes[2]
	home.write(t, "db", "rows", "1")
	home.write(t, "db", "large", strings.Repeat("x", 3<<20))
	home.write(t, "log", "lines", "1")
	if !b.snapshotTime(t).IsZero() {
		t.Error("a node without a copy has a moment of it")
	}
	first := home.update(t, b, c)
	if first.Made[b.Host.ID()]["log"] != 8 || first.Pause == 0 || !b.snapshotTime(t).Equal(first.At) || !c.snapshotTime(t).Equal(first.At) {
		t.Errorf("the first copies: %+v; they say %v and %v", first, b.snapshotTime(t), c.snapshotTime(t))
	}
	if got := b.read(t, "db", "rows"); got != "none" {
		t.Errorf("the volume of the copy has %q, and should be empty until it is taken", got)
	}

	idle := home.update(t, b, c)
	if idle.Pause != 0 || home.frozen != 1 || !idle.At.After(first.At) || !b.snapshotTime(t).Equal(idle.At) {
		t.Errorf("without a change: %+v after %d pauses; the copy says %v", idle, home.frozen, b.snapshotTime(t))
	}

	home.write(t, "db", "rows", "2")
	home.write(t, "log", "lines", "2")
	second := home.update(t, b, c)
	home.write(t, "db", "rows", "3")
	at := b.promote(t)
	if got := b.read(t, "db", "rows") + b.read(t, "log", "lines") + b.read(t, "db", "large"); got != "22xxxxxxxxxx" || !at.Equal(second.At) || !b.snapshotTime(t).Equal(at) {
		t.Errorf("the copy has %q of %v, want that of %v", got, at, second.At)
	}
	if again, err := b.Take(t.Context(), volumes); err != nil || !again.Equal(at) || b.read(t, "db", "rows") != "2" {
		t.Errorf("the second time: %v, %v", again, err)
	}
	b.write(t, "db", "rows", "4")
	if !b.snapshotTime(t).IsZero() {
		t.Error("volumes that a task has changed count as a copy")
	}

	home.demote(t, replicate.Demotion{Left: time.Now()})
	back := b.update(t, home)
	if got := home.read(t, "db.aside1", "rows") + home.read(t, "log.aside2", "lines"); got != "3none" {
		t.Errorf("the earlier home has set aside %q; want what was written last, and nothing of the volume that was copied whole", got)
	}
	if !home.snapshotTime(t).Equal(back.At) {
		t.Errorf("the earlier home has a copy of %v, want %v", home.snapshotTime(t), back.At)
	}
	testkit.Must(t, home.Delete(t.Context(), "db", 1, erase.Named))
	if !home.snapshotTime(t).IsZero() {
		t.Error("there is still a copy after Delete")
	}
}

// Directories of one project lie side by side. Each has a copy and notes of its own.
func TestNeighbours(t *testing.T) {
	home, b := newPair(t)
	home.Flat = true
	for _, name := range volumes {
		testkit.Must(t, os.MkdirAll(home.At(name), 0o755))
		home.write(t, name, "file", name)
	}
	at := home.update(t, b).At
	home.demote(t, replicate.Demotion{Left: at, Sent: at})
	if got := home.promote(t); !got.Equal(at) || home.read(t, "db", "file")+home.read(t, "log", "file") != "dblog" {
		t.Errorf("the earlier home has %q and %q of %v, want db and log of %v", home.read(t, "db", "file"), home.read(t, "log", "file"), got, at)
	}
}

// TestLater has a node get its first copy while another one has some already, and one lose its connection.
func TestLater(t *testing.T) {
	nodes := newNodes(t, 3)
	home, b, c := nodes[0], nodes[1], nodes[2]
	home.write(t, "db", "rows", "1")
	home.write(t, "log", "lines", strings.Repeat("1", 100_000))
	home.update(t, b)
	for i, change := range []string{"2", "3", "4"} {
		home.write(t, "db", "rows", change)
		home.write(t, "log", "lines", strings.Repeat(change, 100_000-i*10_000))
		if i == 1 {
			testkit.Must(t, b.Links.Close())
			testkit.Must(t, b.Host.Close())
		}
		var out replicate.Updated
		var err error
		for { // the first copy is made in the background
			if out, err = home.Update(t.Context(), updateFor(b, c)); err != nil || out.Failed[c.Host.ID()] == nil {
				break
			}
		}
		testkit.Must(t, err)
		if (out.Failed[b.Host.ID()] == nil) != (i == 0) || !c.snapshotTime(t).Equal(out.At) {
			t.Errorf("update %d: %+v; the copy says %v", i, out, c.snapshotTime(t))
		}
	}
	c.promote(t)
	if got := c.read(t, "db", "rows") + c.read(t, "log", "lines"); got != "44444444444" {
		t.Errorf("the copy has %q", got)
	}
}

// A node that is not to have a copy any more takes no further difference, not even on a connection that it has.
func TestOnlyWhoIsToHaveACopyTakesIt(t *testing.T) {
	home, b := newPair(t)
	home.write(t, "db", "a", "one")
	b.barred.Store(true)
	out, _ := home.Update(t.Context(), updateFor(b))
	if why := out.Failed[b.Host.ID()]; why == nil || !strings.Contains(why.Error(), "not to have a copy") {
		t.Errorf("the first update ends with %v, want a refusal", why)
	}
	b.barred.Store(false)
	home.update(t, b)
	was := b.snapshotTime(t)
	home.write(t, "db", "a", "two")
	b.barred.Store(true)
	if out, _ := home.Update(t.Context(), updateFor(b)); out.Failed[b.Host.ID()] == nil {
		t.Error("a node that is not to have a copy any more was brought up to date")
	}
	if at := b.snapshotTime(t); !at.Equal(was) {
		t.Errorf("the copy shows %s, want %s", at, was)
	}
}

// A home has to know which nodes can never have a copy, so that it chooses others.
func TestDataOfSomebodyElseStay(t *testing.T) {
	home, b := newPair(t)
	b.make(t, "db")
	b.write(t, "db", "a", "mine")
	out, _ := home.Update(t.Context(), updateFor(b))
	if why := out.Failed[b.Host.ID()]; !errors.Is(why, replicate.ErrRefused) || b.read(t, "db", "a") != "mine" {
		t.Errorf("the update ends with %v, and the volume has %q; want a refusal, and the volume as it was", why, b.read(t, "db", "a"))
	}
}

// TestTooLate gives the last round too little time. The copy stays as it was, and the next one has all changes.
func TestTooLate(t *testing.T) {
	home, b := newPair(t)
	home.write(t, "db", "rows", "1")
	first := home.update(t, b)
	home.write(t, "db", "rows", "2")
	home.write(t, "log", "lines", "2")
	short := updateFor(b)
	short.MaxPause = 1
	out, err := home.Update(t.Context(), short)
	if err == nil || !strings.Contains(err.Error(), "--max-pause") || !out.At.Equal(first.At) || !b.snapshotTime(t).Equal(first.At) {
		t.Errorf("with a pause of 1 ns: %+v, %v; the copy says %v", out, err, b.snapshotTime(t))
	}
	frozen := home.frozen
	if _, err := home.Update(t.Context(), short); err == nil || home.frozen != frozen {
		t.Errorf("soon afterwards, containers were held again for nothing (%v)", err)
	}
	second := home.update(t, b) // with more time
	at := b.promote(t)
	if got := b.read(t, "db", "rows") + b.read(t, "log", "lines"); got != "22" || !at.Equal(second.At) {
		t.Errorf("the copy has %q of %v, want that of %v", got, at, second.At)
	}
}

// TestBusy has a node that takes long until it can have a copy.
func TestBusy(t *testing.T) {
	replicate.SetKeepaliveInterval(time.Millisecond)
	home, b := newPair(t)
	home.write(t, "db", "large", strings.Repeat("x", 100<<20))
	home.update(t, b)
	home.Break()
	b.Break()
	began := time.Now()
	out := home.update(t, b) // b reads what it has
	if !b.snapshotTime(t).Equal(out.At) || time.Since(began) < 5*time.Millisecond {
		t.Errorf("after %s the copy shows %v, want %v", time.Since(began), b.snapshotTime(t), out.At)
	}
}

// TestClockSetBack has nodes whose clocks were ahead. The next copy is the newest all the same.
func TestClockSetBack(t *testing.T) {
	home, b := newPair(t)
	home.write(t, "db", "rows", "1")
	home.ahead.Store(int64(time.Hour))
	b.ahead.Store(int64(time.Hour))
	ahead := home.update(t, b).At
	home.ahead.Store(0)
	b.ahead.Store(0)
	home.Break()
	b.Break()
	home.write(t, "db", "rows", "2")
	out := home.update(t, b)
	at := b.promote(t)
	if got := b.read(t, "db", "rows"); got != "2" || !at.Equal(out.At) || !at.After(ahead) {
		t.Errorf("the copy has %q of %v, after one of %v", got, at, ahead)
	}
}

// TestRestore brings back earlier moments while the copy is brought up to date.
func TestRestore(t *testing.T) {
	home, b := newPair(t)
	var moments []time.Time
	for _, rows := range []string{"1", "2", "3"} {
		home.write(t, "db", "rows", rows)
		home.write(t, "db", "only"+rows, rows)
		moments = append(moments, home.update(t, b).At)
		testkit.Must(t, os.Remove(filepath.Join(home.At("db"), "only"+rows)))
	}
	home.settle(t, b)
	past, err := b.Past(t.Context(), "db")
	testkit.Must(t, err)
	for _, at := range moments {
		if !slices.ContainsFunc(past, at.Equal) {
			t.Fatalf("the copy remembers %v, want also %v", past, at)
		}
	}
	b.make(t, "old", "used")
	testkit.Must(t, b.Restore(t.Context(), "db", "old", moments[1]))
	if got := b.read(t, "old", "rows") + b.read(t, "old", "only1") + b.read(t, "old", "only2"); got != "2none2" {
		t.Errorf("the second moment has %q, want 2, no first file and a second one", got)
	}
	b.write(t, "old", "rows", "mine")
	home.write(t, "db", "rows", "4")
	last := home.update(t, b)
	if got := b.read(t, "old", "rows"); got != "mine" {
		t.Errorf("after an update of the copy, what was restored has %q", got)
	}
	if at, err := b.Take(t.Context(), volumes); err != nil || !at.Equal(last.At) || b.read(t, "db", "rows") != "4" {
		t.Errorf("after a restore, the copy has %q of %v, %v", b.read(t, "db", "rows"), at, err)
	}

	b.write(t, "used", "file", "x")
	if err := b.Restore(t.Context(), "db", "used", moments[0]); err == nil || b.read(t, "used", "file") != "x" {
		t.Errorf("a restore over other data: %v, and they are %q", err, b.read(t, "used", "file"))
	}
}
