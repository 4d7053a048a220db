package bidding_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

var (
	oneGiB   = api.Resources{CPUs: 4000, Memory: 1 << 30}
	unstated = api.Resources{CPUs: 10, Memory: 16 << 20}
)

func TestBidCountsUse(t *testing.T) {
	for name, tt := range map[string]struct {
		size api.Bytes
		use  bidding.Use
		want string
	}{
		"a call without a size": {0, bidding.Use{Excess: 900 << 20}, "0.98 "},
		"nothing is measured":   {16 << 20, bidding.Use{}, "0.98 "},
		"a large task":          {512 << 20, bidding.Use{Excess: 256 << 20}, "0.25 256MiB of 1GiB in use, the task is expected to use 512MiB"},
		"a full node still bids": {
			16 << 20, bidding.Use{Other: 1 << 30}, "0.00 1GiB of 1GiB in use (1GiB outside orch), not enough for a task of 16MiB"},
	} {
		c, b := call(process("web", unstated), 0, 1), node("a", oneGiB)
		c.TaskSize, b.Use = tt.size, tt.use
		bid := bidding.MakeBid(c, b)
		if got := fmt.Sprintf("%.2f %s", bid.Terms[0].Value, bid.Terms[0].Note); got != tt.want || len(bid.Scores) != 2 {
			t.Errorf("%s: got the fit %q and %d scores, want %q and 2", name, got, len(bid.Scores), tt.want)
		}
	}
}

func TestOffersRankByUse(t *testing.T) {
	for name, tt := range map[string]struct {
		a, b      bidding.Curve // a has the better scores
		instances map[string]int
		want      string
	}{
		"all fit":            {a: bidding.Curve{Spare: 300}, b: bidding.Curve{Spare: 900}, want: "aaa"},
		"none fits":          {want: "aaa"},
		"as many as fit":     {a: bidding.Curve{Spare: 150}, b: bidding.Curve{Spare: 100}, want: "aba"},
		"most of it fits":    {a: bidding.Curve{Spare: 10}, b: bidding.Curve{Spare: 90}, want: "baa"},
		"spread before use":  {a: bidding.Curve{Spare: 900}, instances: map[string]int{}, want: "aba"},
		"volumes before all": {a: bidding.Curve{Spare: 900}, b: bidding.Curve{Volumes: 1}, instances: map[string]int{}, want: "bbb"},
	} {
		tt.a.Node, tt.a.Zone, tt.a.Scores = "a", "a", []float64{.9, .9, .9}
		tt.b.Node, tt.b.Zone, tt.b.Scores = "b", "b", []float64{.1, .1, .1}
		got := ""
		rules := bidding.Rules{TaskSize: 100, Spread: bidding.Spread{OverLabel: tt.instances != nil}}
		for _, p := range bidding.Allocate(upTo(3), []bidding.Curve{tt.a, tt.b}, rules) {
			got += string(p.Node)
		}
		if got != tt.want {
			t.Errorf("%s: got the nodes %s, want %s", name, got, tt.want)
		}
	}
}

func TestShortlistReadsUse(t *testing.T) {
	var all []bidding.Candidate
	for i := range 100 {
		all = append(all, bidding.Candidate{
			ID: api.NodeID(fmt.Sprint(i)), Alive: true, State: "ready",
			Capacity: oneGiB, Free: oneGiB, Use: bidding.Use{Excess: 900 << 20},
		})
	}
	all[70].Use = bidding.Use{}
	all[70].Free.Memory /= 2
	c := call(process("web", unstated), 0)
	c.TaskSize = 300 << 20
	ask, _, _ := bidding.Shortlist(c, slices.Clone(all), func() float64 { return 0 })
	if want := bidding.ShortlistBest + bidding.ShortlistRandom; len(ask) != want || ask[0].ID != "70" {
		t.Errorf("got %d nodes, first %s; want %d, first 70", len(ask), ask[0].ID, want)
	}
}

// The slot goes to the node that has most to spare by now. No node can put it off twice, whatever it claims to have.
func TestAuctionRanksAgainByUse(t *testing.T) {
	l := lot(true, 1, "x", "y")
	l.Call.TaskSize = 100
	x, y := bidOf(.5), bidOf(.9)
	x.Spare, y.Spare = 100, 100
	bids := map[api.NodeID]bidding.Bid{"x": x, "y": y}
	a, effects := begin(t, l, bids)
	for i, step := range []struct {
		to             api.NodeID
		ifSpare, spare api.Bytes
	}{{"y", 100, 10}, {"x", 100, 500}, {"x", 0, 500}, {"y", 0, 10}} {
		aw := only(t, effects, step.to, 5)
		if got := aw.Slots[0].MinSpare; got != step.ifSpare {
			t.Errorf("award %d: got MinSpare %d, want %d", i, got, step.ifSpare)
		}
		outcomes := refused(0, bidding.CodeOverfills)
		outcomes[0].Spare = step.spare
		effects = a.HandleOutcomes(step.to, aw.Seq, outcomes, start)
	}
	if !a.Done() {
		t.Errorf("got %+v, want the end of the auction", effects)
	}

	l.Frozen = true
	_, effects = begin(t, l, bids)
	if got := only(t, effects, "y", 5).Slots[0].MinSpare; got != 0 {
		t.Errorf("a slot that freezes: got MinSpare %d, want 0", got)
	}
}
