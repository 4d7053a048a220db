package bidding_test

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

// drawAuction holds an auction among unequal nodes, which all have capacity, and returns its lot and record.
func drawAuction(t *rapid.T, slots int) (bidding.Lot, api.Sheet) {
	l := zonedLot(slots, "a1", "a2", "b1", "b2", "-1", "-2")
	l.Call.Job.Type = rapid.SampledFrom([]api.JobType{api.ServiceJob, api.BatchJob}).Draw(t, "type")
	l.Call.Job.Pack = rapid.Bool().Draw(t, "pack")
	l.Call.Job.SpreadOver = rapid.SampledFrom([]string{"", "zone"}).Draw(t, "spread over")
	l.Call.TaskSize = 200 << 20
	l.Call.Weights = rapid.SampledFrom([]bidding.Weights{nil, {"fit": 0, "balance": 8}, {"siblings": 0, "zone": 5}}).Draw(t, "weights")
	l.Call.Siblings, l.Call.Zones = map[api.NodeID]int{}, map[string]int{}

	bidders := map[api.NodeID]bidding.Bidder{}
	for i := range l.Candidates {
		c := &l.Candidates[i]
		used := api.Resources{CPUs: api.CPUs(rapid.IntRange(0, 900).Draw(t, "cpus"))}
		used.Memory = api.Bytes(rapid.IntRange(0, 9).Draw(t, "mem")) << 26
		c.Free = c.Capacity.Sub(used)
		c.Use.Other = api.Bytes(rapid.IntRange(0, 9).Draw(t, "use")) << 26
		c.NoNetwork = rapid.IntRange(0, 5).Draw(t, "network") == 5
		l.Call.CountSibling(c.ID, c.Zone, rapid.IntRange(0, 2).Draw(t, "siblings"))

		b := node(c.ID, c.Capacity, bidding.Claim{Job: "other", Resources: used})
		b.Zone, b.Use = c.Zone, c.Use
		bidders[c.ID] = b
	}

	a := bidding.NewAuction(l, &bidding.Sequence{})
	for _, e := range a.Start(start) {
		a.Bid(e.To, bidding.MakeBid(*e.Call, bidders[e.To]), nil, start)
	}
	return l, a.Record(start)
}

func TestPredictionsAgreeWithAuctions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, sheet := drawAuction(t, 1)
		best := slices.MinFunc(l.Candidates, func(x, y bidding.Candidate) int { return x.Predict(&l.Call).Compare(y.Predict(&l.Call)) })
		bid := sheet.Bids[slices.IndexFunc(sheet.Bids, func(b api.SheetBid) bool { return b.Node == best.ID })]

		// Scores are rounded, and ties are broken at random.
		award := sheet.Awards[0]
		standings := bidding.RecordedStandings(sheet, nil)
		if standings[best.ID] != standings[award.Node] || math.Abs(bid.Scores[0]-award.Score) > 0.00025 {
			t.Fatalf("got the award %+v, want it for %+v or its equal", award, bid)
		}
	})
}

func TestTheRecordGivesEachWinner(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		_, sheet := drawAuction(t, 10)
		won := map[api.NodeID]int{}
		for i, award := range sheet.Awards {
			standings := bidding.RecordedStandings(sheet, sheet.Awards[:i])
			for _, bid := range sheet.Bids {
				order := standings[bid.Node].Compare(standings[award.Node])
				if order < 0 || order == 0 && bid.Scores[won[bid.Node]] > award.Score {
					t.Fatalf("got the award %+v, want it for %+v", award, bid)
				}
			}
			won[award.Node]++
		}
	})
}

// The node has capacity for three tasks, of which an earlier dry run has taken that of two.
func TestDryAuctionCountsAssumedTasks(t *testing.T) {
	l := lot(false, 3, "a")
	l.Dry = true
	l.Assumed = map[api.NodeID]*bidding.Assumption{"a": {Started: []bidding.AssumedClaim{{Job: "db", Resources: mem(2)}}}}

	a := bidding.NewAuction(l, &bidding.Sequence{})
	sent := *a.Start(start)[0].Call
	a.Bid("a", bidding.MakeBid(sent, node("a", api.Resources{CPUs: 1000, Memory: 3 << 20})), nil, start)
	if got := len(a.Result().Placed); got != 1 {
		t.Errorf("got %d placed tasks, want 1", got)
	}
	if got := a.Record(start).Awards[0].Outcome; got != "planned" {
		t.Errorf("got outcome %q, want planned", got)
	}
}
