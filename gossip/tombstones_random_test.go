package gossip_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/gossip"
)

// history is a random history of three nodes, with facts that no node knows by itself.
type history struct {
	now         time.Time
	nodes       []*syncSide
	down        []bool
	cut         [3][3]bool
	incarnation uint64
	removed     map[string]bool    // "name incarnation" of acknowledged removals
	created     map[string]int     // the writer, by "name incarnation"
	dropped     [3]map[string]bool // "name incarnation" of the tombstones that each node has dropped
}

func lifeOf(r gossip.Record) string { return fmt.Sprint(r.Key, " ", r.Stamp.Major) }

func newHistory() *history {
	h := &history{now: testStart, nodes: newSides(3), down: make([]bool, 3), incarnation: 10,
		removed: make(map[string]bool), created: make(map[string]int)}
	for i := range h.dropped {
		h.dropped[i] = make(map[string]bool)
	}
	return h
}

func (h *history) actions() map[string]func(*rapid.T) {
	node := rapid.IntRange(0, 2)
	name := rapid.SampledFrom([]string{"x", "y"})
	return map[string]func(*rapid.T){
		"create": func(t *rapid.T) { h.create(node.Draw(t, "node"), name.Draw(t, "name")) },
		"remove": func(t *rapid.T) { h.remove(node.Draw(t, "node"), name.Draw(t, "name")) },
		"sync":   func(t *rapid.T) { h.sync(t, node.Draw(t, "a"), node.Draw(t, "b")) },
		"sync2":  func(t *rapid.T) { h.sync(t, node.Draw(t, "a"), node.Draw(t, "b")) },
		"wait": func(t *rapid.T) {
			h.now = h.now.Add(time.Duration(rapid.IntRange(1, 30).Draw(t, "hours")) * time.Hour)
		},
		"expire": func(t *rapid.T) { h.expire(t, node.Draw(t, "node")) },
		"down":   func(t *rapid.T) { h.down[node.Draw(t, "node")] = true },
		"up":     func(t *rapid.T) { h.up(node.Draw(t, "node")) },
		"cut": func(t *rapid.T) {
			a, b, cut := node.Draw(t, "a"), node.Draw(t, "b"), rapid.Bool().Draw(t, "cut")
			h.cut[a][b], h.cut[b][a] = cut, cut
		},
	}
}

func (h *history) create(i int, name string) {
	if h.down[i] || describeRecord(h.nodes[i], "j/"+name) == "the record" {
		return
	}
	h.incarnation = max(h.incarnation+1, uint64(h.now.UnixMilli()))
	job := jobRecord(name, h.incarnation, 1, fmt.Sprint(i))
	h.nodes[i].table.Merge(h.now, job, slotRecord(name, h.incarnation, 0, 1, fmt.Sprint(i)))
	h.created[lifeOf(job)] = i
}

func (h *history) remove(i int, name string) {
	job, ok := h.nodes[i].table.Get("j/" + name)
	if h.down[i] || !ok || job.Removed {
		return
	}
	h.nodes[i].table.Merge(h.now, tombstoneOf(job, h.now, fmt.Sprint(i)))
	h.removed[lifeOf(job)] = true
}

func (h *history) sync(t fatalf, a, b int) {
	if a != b && !h.down[a] && !h.down[b] && !h.cut[a][b] {
		mustSync(t, h.now, h.nodes[a], h.nodes[b])
		h.now = h.now.Add(time.Second)
	}
}

// age lets a node drop what is due, and returns the dropped tombstones.
func (h *history) age(i int) (dead []gossip.Record) {
	if h.down[i] {
		return nil
	}
	before := make(map[string]gossip.Record)
	for _, r := range allRecords(h.nodes[i].table) {
		before[r.Key] = r
	}
	for _, key := range h.nodes[i].table.Expire(h.now, h.nodes[i].members) {
		if r := before[key]; r.Removed {
			dead = append(dead, r)
			h.dropped[i][lifeOf(r)] = true
		}
	}
	return dead
}

// expire is age with a check: every other node must have, or have had, each dropped tombstone.
func (h *history) expire(t fatalf, i int) {
	for _, dead := range h.age(i) {
		if age := h.now.UnixMilli() - dead.Time; age < gossip.DefaultRetention.Milliseconds() {
			t.Fatalf("node %d dropped %s after %d ms", i, dead.Key, age)
		}
		for j, o := range h.nodes {
			r, ok := o.table.Get(dead.Key)
			held := ok && r.Stamp.Compare(dead.Stamp) >= 0
			if j != i && !held && !h.dropped[j][lifeOf(dead)] {
				t.Fatalf("node %d dropped %s, which node %d never held", i, lifeOf(dead), j)
			}
		}
	}
}

// survives reports whether node 0 or 1 knows of a removal.
func (h *history) survives(incarnation string) bool {
	for i, s := range h.nodes[:2] {
		if h.dropped[i][incarnation] {
			return true
		}
		for _, r := range allRecords(s.table) {
			if r.Removed && lifeOf(r) == incarnation {
				return true
			}
		}
	}
	return false
}

func (h *history) up(i int) {
	if h.down[i] {
		h.down[i] = false
		h.nodes[i].restart(h.now, nil)
	}
}

// heal ends all faults.
func (h *history) heal() {
	h.cut = [3][3]bool{}
	for i := range h.nodes {
		h.up(i)
	}
}

// checkSettled wants the same records on all nodes, and neither tombstones nor what was removed.
func (h *history) checkSettled(t fatalf) {
	first := h.nodes[0].table
	for _, s := range h.nodes {
		if s.table.Digest() != first.Digest() || !sameRecords(allRecords(s.table), allRecords(first)) {
			t.Fatalf("settled, node %s has\n%v\nnode 0 has\n%v", s.id, allRecords(s.table), allRecords(first))
		}
		for _, r := range allRecords(s.table) {
			if r.Removed {
				t.Fatalf("settled for 40 hours, node %s still has %v", s.id, r)
			}
			if h.removed[lifeOf(r)] {
				t.Fatalf("%s is back on node %s", lifeOf(r), s.id)
			}
		}
	}
}

// No absence, restart or partition brings back removed records or loses others.
func TestNothingComesBackAndNothingIsLost(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := newHistory()
		t.Repeat(h.actions())
		h.heal()
		for range 4 {
			h.now = h.now.Add(10 * time.Hour)
			for a := range h.nodes {
				for b := range h.nodes {
					h.sync(t, a, b)
					h.expire(t, a)
				}
			}
		}
		h.checkSettled(t)
		for _, name := range []string{"x", "y"} {
			var incarnation uint64 // the greatest incarnation wins
			for k := range h.created {
				var l uint64
				if n, _ := fmt.Sscanf(k, "j/"+name+" %d", &l); n == 1 {
					incarnation = max(incarnation, l)
				}
			}
			r, ok := h.nodes[0].table.Get("j/" + name)
			if incarnation > 0 && !h.removed[fmt.Sprint("j/", name, " ", incarnation)] && (!ok || r.Stamp.Major != incarnation) {
				t.Fatalf("life %d of %s was never removed and is lost: %v", incarnation, name, allRecords(h.nodes[0].table))
			}
		}
		for _, s := range h.nodes {
			if len(s.aside) > 0 {
				t.Fatalf("node %s set aside %v, though no disk went back in time", s.id, s.aside)
			}
		}
	})
}

// A node that starts with an old copy of its disk does not bring back removed records either. It
// may have to quarantine records that only it has, but nothing is lost that other nodes have.
func TestOldDiskBringsNothingBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := newHistory()
		var old *diskCopy
		acts := h.actions()
		acts["save"] = func(*rapid.T) { old = h.nodes[2].disk() }
		acts["restore"] = func(*rapid.T) {
			if old == nil {
				return
			}
			h.down[2] = false
			for incarnation := range h.removed {
				if !h.survives(incarnation) {
					delete(h.removed, incarnation) // the removal was only on the disk that is lost
				}
			}
			h.nodes[2].restart(h.now, old)
		}
		delete(acts, "expire") // its check does not allow for old disks
		acts["age"] = func(t *rapid.T) { h.age(rapid.IntRange(0, 2).Draw(t, "node")) }
		t.Repeat(acts)
		h.heal()
		for range 4 {
			h.now = h.now.Add(10 * time.Hour)
			for a := range h.nodes {
				for b := range h.nodes {
					h.sync(t, a, b)
				}
				h.age(a)
			}
		}
		h.checkSettled(t)
	})
}
