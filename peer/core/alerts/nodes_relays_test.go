package alerts_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// homes is a cluster in which the first letter of a node's name is its network: "v" for servers, and any other for a home.
type homes struct {
	now     time.Time
	index   *index.Index
	nodes   map[api.NodeID]*world.Node
	via     string // the relay between homes
	silent  string // a server that does not answer at its address
	reports map[api.NodeID][]alerts.Condition
	list    []api.Alert
}

func idOf(name string) api.NodeID {
	return api.NodeID("12D3KooW" + name + strings.Repeat("z", 44-len(name)))
}

func newHomes(names ...string) *homes {
	h := &homes{
		now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), via: "v1",
		nodes: map[api.NodeID]*world.Node{}, reports: map[api.NodeID][]alerts.Condition{},
	}
	h.index = index.New("a", h.now, nil, testkit.Quiet())
	h.index.Isolation = record.Isolation{Isolated: true, IsDefault: true, Stamp: gossip.Stamp{Major: 1}}
	for _, name := range names {
		h.join(name)
	}
	return h
}

func (h *homes) join(name string) {
	id := idOf(name)
	h.nodes[id] = &world.Node{ID: id, Name: name, Member: true, Alive: true, AliveChangedAt: h.now, Contact: world.Contact{Seen: true}}
	h.index.Members[id] = &record.Member{ID: id, Name: name, Stamp: gossip.Stamp{Major: uint64(h.now.UnixMilli())}}
}

// set lets a node come or go. One that goes is waited for as long as goodbye says.
func (h *homes) set(name string, alive bool, goodbye time.Duration) {
	n := h.nodes[idOf(name)]
	n.Alive, n.AliveChangedAt, n.AbsentSince, n.UnknownUntil = alive, h.now, h.now, h.now.Add(goodbye)
}

func (h *homes) worldOf(self *world.Node) *world.World {
	w := &world.World{Self: self.ID, Now: h.now, Index: h.index, Nodes: map[api.NodeID]*world.Node{}}
	for id, known := range h.nodes {
		n := *known
		n.Undialable = n.Name[0] != 'v' && n.Name[0] != self.Name[0] || n.Name == h.silent
		if n.Undialable && n.Name[0] != 'v' && self.Name[0] != 'v' {
			n.Relay = idOf(h.via)
		}
		w.Nodes[id] = &n
	}
	return w
}

func (h *homes) input() alerts.Input {
	return alerts.Input{World: h.worldOf(h.nodes[idOf("a1")]), Reports: h.reports, Previous: h.list}
}

// pass lets time pass while the nodes report, and returns the subjects of the alerts about relays, once for each change.
func (h *homes) pass(d time.Duration) (seen []string) {
	for end := h.now.Add(d); h.now.Before(end); h.now = h.now.Add(5 * time.Second) {
		for id, n := range h.nodes {
			if n.Alive {
				h.reports[id] = alerts.PrepareConditions(h.reports[id], alerts.RouteConditions(h.worldOf(n)), h.now)
			}
		}
		h.list = slices.DeleteFunc(alerts.List(h.input()), func(a api.Alert) bool { return a.Kind != api.AlertOnlyRelay })
		about := ""
		for _, a := range h.list {
			about += a.Node
		}
		seen = append(seen, about)
	}
	return slices.Compact(seen)
}

func (h *homes) wants(t *testing.T, when string, d time.Duration, want ...string) {
	t.Helper()
	if got := h.pass(d); !slices.Equal(got, want) {
		t.Errorf("%s: got alerts about the relays %q, want %q", when, got, want)
	}
}

func TestWhoIsTheOnlyRelay(t *testing.T) {
	for names, want := range map[string]string{
		"a1 a2":       "",
		"v1 a1 a2":    "",
		"v1 a1 b1":    "node v1 is the only relay between a1, b1: ",
		"v1 a1 a2 b1": "node v1 is the only relay between a1, a2, b1: ",
		"v1 v2 a1 b1": "",
	} {
		h := newHomes(strings.Fields(names)...)
		h.pass(time.Minute)
		if want == "" && len(h.list) > 0 || want != "" && (len(h.list) != 1 || !strings.HasPrefix(h.list[0].Message, want)) {
			t.Errorf("%s: got %+v, want %q", names, h.list, want)
		}
	}
}

func TestAlertOfTheOnlyRelayDoesNotFlap(t *testing.T) {
	h := newHomes("v1", "a1", "b1")
	h.wants(t, "at first", 2*time.Minute, "", "v1")
	for _, name := range []string{"v1", "b1"} {
		h.set(name, false, time.Minute)
		h.wants(t, "while "+name+" restarts", 50*time.Second, "v1")
		h.set(name, true, 0)
		delete(h.reports, idOf(name))
		h.wants(t, "when "+name+" is back", time.Minute, "v1")
	}
	h.join("v2")
	h.wants(t, "when a second server joins", time.Minute, "v1", "")

	h.set("v2", false, time.Minute)
	h.silent = "v2"
	h.wants(t, "while the second server restarts", 50*time.Second, "")
	h.set("v2", true, 0)
	h.wants(t, "until it is probed", 10*time.Second, "")
	h.silent = ""
	h.wants(t, "when it is back", time.Minute, "")
	h.silent = "v2"
	h.wants(t, "when it misses some probes", 20*time.Second, "")
	h.silent = ""
	h.wants(t, "when it answers again", time.Minute, "")

	h.set("v1", false, 0)
	h.via = "v2"
	h.wants(t, "when the first server is dead", time.Minute, "", "v2")
	h.set("b1", false, 0)
	h.wants(t, "when only one home is left", time.Minute, "v2", "")
}

func TestOnlyRelayIsDismissedUntilAMachineJoins(t *testing.T) {
	h := newHomes("v1", "a1", "b1")
	dismiss := func() {
		for _, e := range alerts.Events(h.input()) {
			r, err := (&record.Dismissal{Key: e.Key, Event: e.At, Stamp: gossip.Stamp{Major: uint64(e.At), Minor: 1, Writer: "w"}}).Record(h.now)
			testkit.Must(t, err)
			h.index.Apply(r, h.now)
		}
	}
	h.pass(time.Minute)
	h.set("v1", false, time.Minute)
	dismiss()
	h.wants(t, "when it is dismissed while the relay restarts", 20*time.Second, "")
	h.set("v1", true, 0)
	h.wants(t, "when the relay is back", time.Minute, "")
	h.join("c1")
	h.wants(t, "when another home joins", time.Minute, "", "v1")
	dismiss()
	delete(h.nodes, idOf("c1"))
	delete(h.index.Members, idOf("c1"))
	h.wants(t, "when that is dismissed, and the home forgotten", time.Minute, "")
}

func TestRoutesOfALargeClusterFitAReport(t *testing.T) {
	h := newHomes("v1", "a1")
	for i := range 1000 {
		h.join(fmt.Sprintf("%c%07d", "ab"[i%2], i))
	}
	found := alerts.RouteConditions(h.worldOf(h.nodes[idOf("a1")]))
	if kept := alerts.PrepareConditions(nil, found, h.now); len(found) != 22 || !slices.EqualFunc(found, kept, alerts.Same) {
		t.Errorf("got %d conditions, of which a report has %d or cuts some; want 22, all of them whole", len(found), len(kept))
	}
}

func TestRelayedBy(t *testing.T) {
	h := newHomes("v1", "v2", "a1", "a2", "b1")
	h.pass(time.Second)
	h.set("a2", false, 0)
	got := alerts.RelayedBy(h.worldOf(h.nodes[idOf("v2")]), h.reports)
	if want := []string{"a1", "b1"}; len(got) != 1 || !slices.Equal(got[idOf("v1")], want) {
		t.Errorf("got %q, want only v1, with %q", got, want)
	}
}
