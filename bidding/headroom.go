package bidding

import (
	"math"
	"slices"
)

// Auctions that overlap get the same bids, so the node that uses a little less memory than the others would win them all. An award
// therefore says how full its winner may have become. A node that is fuller answers with [CodeOutbid], and the auctioneer lowers its scores
// and ranks the offers again.

// headroomTolerance is the difference in headroom that is not worth another award. A node loses at least that much with each
// [CodeOutbid], so an auction ends.
const headroomTolerance = 1.0 / 32

// Headroom returns the free share of the scarcer resource of b, as the term "fit" counts it before any new task.
func (b *Bidder) Headroom() float64 {
	in := fitnessInput{capacity: b.Ledger.capacity, used: b.Ledger.used, unreserved: b.Use.total() + b.presumed(), busy: b.Use.CPUs}
	return round4(in.headroom())
}

// fitShare returns the share of the term "fit" in the scores of b, or 0 if b has no such term.
func (b *Bid) fitShare() float64 {
	var fit, all float64
	for _, t := range b.Terms {
		all += t.Weight
		if t.Name == fitTerm {
			fit = t.Weight
		}
	}
	if fit <= 0 {
		return 0
	}
	return fraction(fit, all)
}

// reliesOnHeadroom returns [AwardSlot.IfHeadroom] for p, which is not awarded yet. Only the first slot of a node has one, since that slot
// itself takes from the headroom.
func (a *Auction) reliesOnHeadroom(p Placement) float64 {
	b := a.bidders[p.Node]
	share := b.bid.fitShare()
	if a.reliesOnSpare(p) == 0 || a.lot.Call.Job.Pack || b.awarded() > 0 || share == 0 {
		return 0
	}

	lead := max(0, p.Score-p.RunnerUpScore) / share
	return max(0, round4(b.headroom()-lead-headroomTolerance))
}

// headroom returns the latest headroom that b has reported.
func (b *bidder) headroom() float64 { return min(1, b.bid.Headroom) - b.headroomLost }

// noteOutbid records the reduced headroom that b reported with [CodeOutbid].
func (a *Auction) noteOutbid(b *bidder, left float64) {
	b.headroomLost += b.headroom() - max(0, left)
	a.nearTie = headroomTolerance * b.bid.fitShare()
}

// lowered returns the scores reduced by the headroom that b has lost since its bid.
func (b *bidder) lowered(scores []float64) []float64 {
	if b.headroomLost == 0 {
		return scores
	}

	loss := b.headroomLost * b.bid.fitShare()
	scores = slices.Clone(scores)
	for i := range scores {
		scores[i] = max(0, round4(scores[i]-loss))
	}
	return scores
}

// luck returns what is added to the scores of the node with that [tieBreak] when offers are ranked.
func (r Rules) luck(tie uint64) float64 { return r.NearTie * float64(tie) / math.MaxUint64 }
