package bidding_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

var (
	small = api.Resources{CPUs: 1, Memory: 1}
	roomy = api.Resources{CPUs: 100, Memory: 100}
)

// A node offers no more instances than it may have of the job, and counts old instances until they are
// gone.
func TestMakeBidKeepsToTheMaximum(t *testing.T) {
	other := claim(9, 1, small)
	other.Job = "db"
	for _, tt := range []struct {
		name      string
		claims    []bidding.Claim
		old       map[int]uint64
		scores    int
		stopFirst []int
		why       string
	}{
		{"an empty node", []bidding.Claim{other}, nil, 2, nil, "has reached the per-node limit of 2 for web"},
		{"it has one", []bidding.Claim{claim(7, 1, small)}, nil, 1, nil, "has reached the per-node limit of 2 for web"},
		{"it has two", []bidding.Claim{claim(7, 1, small), claim(8, 1, small)}, nil, 0, nil, "has reached the per-node limit of 2 for web"},
		{
			"the old copies have to go first", []bidding.Claim{claim(0, 1, small), claim(1, 1, small)},
			map[int]uint64{0: 1, 1: 1}, 2, []int{0, 1}, "has reached the per-node limit of 2 for web",
		},
		{
			"one beside the old copy, and one after it", []bidding.Claim{claim(0, 1, small)}, map[int]uint64{0: 1}, 2, []int{0},
			"has reached the per-node limit of 2 for web",
		},
	} {
		b := node("n1", roomy, tt.claims...)
		b.MaxPerNode, b.OldInstances = 2, tt.old
		bid := bidding.MakeBid(call(process("web", small), 0, 1, 2), b)
		if len(bid.Scores) != tt.scores || !slices.Equal(bid.StopFirst, tt.stopFirst) || bid.Refusal == nil ||
			bid.Refusal.Reason != tt.why {
			t.Errorf("%s: got %d copies, %v after the old copy, and %+v; want %d, %v and %q",
				tt.name, len(bid.Scores), bid.StopFirst, bid.Refusal, tt.scores, tt.stopFirst, tt.why)
		}
	}
}

// Each slot goes to the zone with fewest instances, however good the others are. Zones that can take no
// more are passed over.
func TestAllocateSpreadsEvenly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var curves []bidding.Curve
		instances, offered := map[string]int{}, map[string]int{}
		for zone := range rapid.IntRange(1, 4).Draw(t, "zones") {
			name := fmt.Sprint(zone)
			instances[name] = rapid.IntRange(0, 3).Draw(t, "copies")
			for i := range rapid.IntRange(0, 4).Draw(t, "nodes") {
				c := bidding.Curve{Node: api.NodeID(fmt.Sprint(name, "/", i)), Zone: name}
				for range rapid.IntRange(0, 5).Draw(t, "room") {
					c.Scores = append(c.Scores, 1-float64(zone)/10)
				}
				offered[name] += len(c.Scores)
				curves = append(curves, c)
			}
		}
		rules := bidding.Rules{Spread: bidding.Spread{Apart: true, OverLabel: true, Zones: instances}}
		zoneOf := func(id api.NodeID) string { return string(id[:1]) }
		for _, p := range bidding.Allocate(upTo(rapid.IntRange(0, 30).Draw(t, "slots")), curves, rules) {
			mine := zoneOf(p.Node)
			for zone, n := range instances {
				if n < instances[mine] && offered[zone] > 0 {
					t.Fatalf("slot %d goes to zone %s with %d copies, although zone %s has %d", p.Slot, mine, instances[mine], zone, n)
				}
			}
			instances[mine]++
			offered[mine]--
		}
	})
}

// An auction spreads the slots over the zones, with the instances that run there already. A slot that a
// node refuses goes to the same zone again if that still has fewest.
func TestAuctionSpreadsOverALabel(t *testing.T) {
	l := lot(false, 5, "a", "b", "c", "d")
	l.Call.Job.SpreadOver, l.Call.Zones = "rack", map[string]int{"r1": 1, "r2": 0}
	racks := map[api.NodeID]string{"a": "r1", "b": "r1", "c": "r1", "d": "r2"}
	bids := map[api.NodeID]bidding.Bid{}
	for i, c := range l.Candidates {
		b := node(c.ID, api.Resources{CPUs: 10_000, Memory: 100 << 20})
		b.Zone, l.Candidates[i].Zone = racks[c.ID], racks[c.ID]
		bids[c.ID] = bidding.MakeBid(call(l.Call.Job, upTo(5)...), b)
	}
	_, effects := begin(t, l, bids)
	got := map[string]int{}
	for _, e := range effects {
		got[racks[e.To]] += len(e.Award.Slots)
	}
	if got["r1"] != 2 || got["r2"] != 3 {
		t.Errorf("the racks get %v more tasks, want 2 for r1, which has one, and 3 for r2", got)
	}
}

// If there are many nodes, those that have their maximum of the job are not among the best.
func TestShortlistPassesOverFullNodes(t *testing.T) {
	c := call(process("web", small), 0)
	c.Job.MaxPerNode, c.Siblings = 1, map[api.NodeID]int{}
	var all []bidding.Candidate
	for i := range 40 {
		n := bidding.Candidate{
			ID: api.NodeID(fmt.Sprint("n", i)), Alive: true, State: "ready", Capacity: roomy,
			Free: roomy,
		}
		if i < 30 {
			c.Siblings[n.ID] = 1
		} else {
			n.Free = small
		}
		all = append(all, n)
	}
	ask, _, _ := bidding.Shortlist(c, all, func() float64 { return 0 })
	free := 0
	for _, n := range ask {
		if c.Siblings[n.ID] == 0 {
			free++
		}
	}
	if free != 10 {
		t.Errorf("%d of the 10 nodes that may take a task are asked", free)
	}
}
