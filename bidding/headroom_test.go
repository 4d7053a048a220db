package bidding_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

// withHeadroom begins an auction of l in which y leads x by what a tenth of its headroom is worth.
func withHeadroom(t *testing.T, l bidding.Lot) (*bidding.Auction, []bidding.Effect) {
	t.Helper()
	l.Call.TaskSize = 1
	bids := map[api.NodeID]bidding.Bid{}
	for id, score := range map[api.NodeID]float64{"x": .8, "y": .82} {
		b := bidOf(score)
		b.Terms = []api.Term{{Name: "fit", Value: score, Weight: 2}, {Name: "rest", Value: score, Weight: 8}}
		b.Spare = 100
		b.Headroom = .9
		bids[id] = b
	}
	return begin(t, l, bids)
}

func outbid(headroom float64) []bidding.Outcome {
	outcomes := refused(0, bidding.CodeOutbid)
	outcomes[0].Headroom = headroom
	return outcomes
}

func TestAuctionRanksAgainByHeadroom(t *testing.T) {
	a, effects := withHeadroom(t, lot(false, 1, "x", "y"))
	aw := only(t, effects, "y", 5)
	if got := aw.Slots[0].MinHeadroom; got < .76 || got > .77 {
		t.Errorf("got MinHeadroom %v, want 0.9 less the lead of 0.1 and the tolerance", got)
	}
	aw = only(t, a.HandleOutcomes("y", aw.Seq, outbid(.7), start), "x", 5)
	only(t, a.HandleOutcomes("x", aw.Seq, outbid(.5), start), "y", 5)

	packs := lot(false, 1, "x", "y")
	packs.Call.Job.Pack = true
	_, effects = withHeadroom(t, packs)
	if got := only(t, effects, "y", 5).Slots[0].MinHeadroom; got != 0 {
		t.Errorf("a job that packs: got MinHeadroom %v, want 0", got)
	}
}

func TestAuctionEndsAlthoughAllAreOutbid(t *testing.T) {
	a, effects := withHeadroom(t, lot(false, 1, "x", "y"))
	for awards := 0; len(effects) > 0 && awards < 64; awards++ {
		effects = a.HandleOutcomes(effects[0].To, effects[0].Award.Seq, outbid(1), start)
	}
	if !a.Done() {
		t.Errorf("got %+v, want the end of the auction", effects)
	}
}
