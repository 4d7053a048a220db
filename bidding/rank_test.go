package bidding_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

// zonedLot returns a lot for nodes such as "a1", which is in zone a. Nodes such as "-1" are in no zone.
func zonedLot(slots int, nodes ...api.NodeID) bidding.Lot {
	l := lot(false, slots, nodes...)
	for i := range l.Candidates {
		c := &l.Candidates[i]
		c.Zone = strings.Trim(string(c.ID[:1]), "-")
		c.Alive, c.State, c.Capacity, c.Free = true, "ready", oneGiB, oneGiB
	}
	return l
}

// winners lists the node of each awarded slot, sorted by node.
func winners(effects []bidding.Effect) string {
	var nodes []string
	for _, e := range effects {
		nodes = append(nodes, slices.Repeat([]string{string(e.To)}, len(e.Award.Slots))...)
	}
	slices.Sort(nodes)
	return strings.Join(nodes, " ")
}

// Each node scores far better than the next, for any number of tasks. The bids have only scores, as any release sends them.
func TestReplicasStayApart(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes []api.NodeID
		edit  func(*bidding.Lot)
		want  string
	}{
		"nodes":                    {nodes: []api.NodeID{"-1", "-2", "-3"}, want: "-1 -2"},
		"more replicas than nodes": {nodes: []api.NodeID{"-1", "-2", "-3"}, want: "-1 -1 -1 -2 -2 -3 -3"},
		"zones":                    {nodes: []api.NodeID{"a1", "a2", "b1"}, want: "a1 b1"},
		"zones take turns":         {nodes: []api.NodeID{"a1", "a2", "a3", "b1", "b2"}, want: "a1 a2 b1 b2"},
		"a small zone":             {nodes: []api.NodeID{"b1", "a1", "a2", "a3"}, want: "a1 a2 a3 b1"},
		"a node without a zone":    {nodes: []api.NodeID{"a1", "a2", "-1"}, want: "-1 a1"},
		"running tasks count": {[]api.NodeID{"a1", "a2", "b1"}, func(l *bidding.Lot) {
			l.Call.Siblings, l.Call.Zones = map[api.NodeID]int{"a1": 1}, map[string]int{"a": 1}
		}, "b1"},
		"spread-over": {[]api.NodeID{"a1", "a2", "a3", "b1"}, func(l *bidding.Lot) { l.Call.Job.SpreadOver = "zone" }, "a1 a2 b1 b1"},
		"pack":        {[]api.NodeID{"a1", "b1"}, func(l *bidding.Lot) { l.Call.Job.Pack = true }, "a1 a1"},
		"batch":       {[]api.NodeID{"a1", "b1"}, func(l *bidding.Lot) { l.Call.Job.Type = api.BatchJob }, "a1 a1"},
		"siblings=0":  {[]api.NodeID{"a1", "b1"}, func(l *bidding.Lot) { l.Call.Weights = bidding.Weights{"siblings": 0} }, "a1 a1"},
		"no network":  {[]api.NodeID{"a1", "b1", "b2"}, func(l *bidding.Lot) { l.Candidates[0].NoNetwork = true }, "b1 b1 b2"},
		"memory":      {[]api.NodeID{"a1", "b1"}, func(l *bidding.Lot) { l.Call.TaskSize = 1 }, "a1 a1"},
	} {
		slots := len(strings.Fields(tt.want))
		l := zonedLot(slots, tt.nodes...)
		if tt.edit != nil {
			tt.edit(&l)
		}

		bids := map[api.NodeID]bidding.Bid{}
		for i, id := range tt.nodes {
			bid := bidOf(slices.Repeat([]float64{1 / float64(1+i)}, slots)...)
			if i == 0 {
				bid.Spare = 100
			}
			bids[id] = bid
		}
		if _, effects := begin(t, l, bids); winners(effects) != tt.want {
			t.Errorf("%s: got the nodes %s, want %s", name, winners(effects), tt.want)
		}
	}
}

func TestReplacementsStayApart(t *testing.T) {
	stop := []bidding.SlotScore{{Slot: 0, Score: .1}}
	for name, tt := range map[string]struct {
		own       bidding.Curve
		stopFirst bool
		want      string
	}{
		"it stops first anyway":        {bidding.Curve{StopFirst: stop}, true, "own true"},
		"it fits beside the old task":  {bidding.Curve{StopFirst: stop, Scores: []float64{.1}}, false, "own false"},
		"staying apart means downtime": {bidding.Curve{StopFirst: stop}, false, "sibling false"},
	} {
		tt.own.Node = "own"
		rules := bidding.Rules{StopFirst: tt.stopFirst, Spread: bidding.Spread{Apart: true, Nodes: map[api.NodeID]int{"sibling": 1}}}
		p := bidding.Allocate([]int{0}, []bidding.Curve{tt.own, {Node: "sibling", Scores: []float64{.9}}}, rules)[0]
		if got := fmt.Sprint(p.Node, " ", p.StopFirst); got != tt.want {
			t.Errorf("%s: got the node and stop-first %q, want %q", name, got, tt.want)
		}
	}
}

// A winner may have filled up in a concurrent auction, or may never answer. Its zone is then unused again.
func TestSecondAwardStaysApart(t *testing.T) {
	for _, lost := range []bool{false, true} {
		bids := map[api.NodeID]bidding.Bid{"a1": bidOf(.9, .9), "a2": bidOf(.8), "b1": bidOf(.2), "b2": bidOf(.1)}
		a, effects := begin(t, zonedLot(2, "a1", "a2", "b1", "b2"), bids)
		award := only(t, effects[1:], "b1", 5)

		if lost {
			effects = a.HandleLostAward("b1", award.Seq, errors.New("reset"), start)
		} else {
			effects = a.HandleOutcomes("b1", award.Seq, []bidding.Outcome{{Slot: 1, Refusal: &api.Refusal{Code: bidding.CodeNoRoom}}}, start)
		}
		if got := winners(effects); got != "b2" {
			t.Errorf("lost=%t: got the node %s, want b2", lost, got)
		}
	}
}

func TestAuctionWaitsToKeepReplicasApart(t *testing.T) {
	a := bidding.NewAuction(zonedLot(2, "-1", "-2"), &bidding.Sequence{})
	a.Start(start)
	a.Bid("-1", bidOf(.9, .9), nil, start)
	if got := a.Tick(after(bidding.BidDeadline)); len(got) > 0 || !a.Next().Equal(after(bidding.MaxDeadline)) {
		t.Fatalf("got the awards %s and the deadline %v, want none until the last deadline", winners(got), a.Next())
	}
	if got := winners(a.Bid("-2", bidOf(.1), nil, after(2*bidding.BidDeadline))); got != "-1 -2" {
		t.Errorf("got the nodes %s, want -1 -2", got)
	}
}

func TestAuctionAsksMoreNodesToKeepReplicasApart(t *testing.T) {
	l := zonedLot(2, "-1", "-2")
	l.Candidates, l.Fallbacks = l.Candidates[:1], l.Candidates[1:]
	a, _ := begin(t, l, map[api.NodeID]bidding.Bid{"-1": bidOf(.9, .9)})
	if got := winners(a.Bid("-2", bidOf(.1), nil, start)); got != "-1 -2" {
		t.Errorf("got the nodes %s, want -1 -2", got)
	}
}

// The few nodes of zones b and c are the fullest of the cluster.
func TestShortlistKeepsReplicasApart(t *testing.T) {
	nodes := []api.NodeID{"b1", "b2", "c1"}
	for i := range 200 {
		nodes = append(nodes, api.NodeID(fmt.Sprint("a", i)))
	}

	for _, slots := range []int{3, 60} {
		l := zonedLot(slots, nodes...)
		for i := range 3 {
			l.Candidates[i].Free = l.Call.Job.Resources
		}

		ask, _, _ := bidding.Shortlist(l.Call, l.Candidates, rand.Float64)
		got := map[string]int{}
		for _, c := range ask {
			got[c.Zone]++
		}
		want := map[string]int{"a": max(slots, bidding.ShortlistBest) + bidding.ShortlistRandom - 3, "b": 2, "c": 1}
		if !maps.Equal(got, want) {
			t.Errorf("%d slots: got %v nodes by zone, want %v", slots, got, want)
		}
	}
}
