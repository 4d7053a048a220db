package bidding

import (
	"math"
	"slices"
)

// Concurrent auctions receive the same bids, so a node that uses slightly less memory than the others would win them all. To prevent
// this, an award states the minimum headroom that the winner must still have. A node with less responds with [CodeOutbid], and the
// auctioneer lowers that node's scores and ranks the offers again.

// headroomTolerance is the loss of headroom that is too small to justify another award. Each [CodeOutbid] lowers a node's headroom by
// at least this much, which guarantees that the auction terminates.
const headroomTolerance = 1.0 / 32

// Headroom returns the free fraction of the node's scarcer resource, as the score term "fit" measures it before any new task is added.
func (b *Bidder) Headroom() float64 {
	input := fitnessInput{
		capacity:   b.Ledger.capacity,
		used:       b.Ledger.used,
		unreserved: b.unreservedMemory(),
		busyCPUs:   b.Use.CPUs,
	}
	return round4(input.headroom())
}

// fitShare returns the fraction of the bid's score that depends on how full the node is (the term "fit"). It returns 0 if
// the bid has no such term.
func (b *Bid) fitShare() float64 {
	var weight, totalWeight float64
	for _, term := range b.Terms {
		totalWeight += term.Weight
		if term.Name == fitTerm {
			weight = term.Weight
		}
	}

	if weight <= 0 {
		return 0
	}
	return fraction(weight, totalWeight)
}

// requiredHeadroom returns the fraction of its capacity that the winning node must still have free when it accepts the
// task, or 0 for no check. If concurrent auctions fill the node further, the runner-up is the better choice. Call it
// before the winner's offer is marked as used.
func (a *Auction) requiredHeadroom(placement Placement) float64 {
	// Headroom is checked only together with spare memory.
	if a.requiredSpareMemory(placement) == 0 {
		return 0
	}
	if a.lot.Call.Job.Pack {
		return 0 // the job prefers full nodes
	}
	if placement.decidedBy != byScore {
		return 0 // the node would win with any score
	}

	// Only a node's first slot is checked, because that slot itself reduces the headroom.
	winner := a.bidders[placement.Node]
	if winner.awardCount() > 0 {
		return 0
	}

	scorePerHeadroom := winner.bid.fitShare()
	if scorePerHeadroom == 0 {
		return 0
	}

	scoreLead := max(0, placement.Score-placement.RunnerUpScore)
	headroomLead := scoreLead / scorePerHeadroom
	required := round4(winner.headroom() - headroomLead - headroomTolerance)
	return max(0, required)
}

// headroom returns the bidder's most recently reported headroom.
func (b *bidder) headroom() float64 { return min(1, b.bid.Headroom) - b.headroomLost }

// noteOutbid records the reduced headroom that a bidder reported with [CodeOutbid]. Such a refusal suggests concurrent auctions, so
// near ties are broken at random from now on.
func (a *Auction) noteOutbid(b *bidder, remaining float64) {
	b.headroomLost += b.headroom() - max(0, remaining)
	a.nearTie = headroomTolerance * b.bid.fitShare()
}

// adjustedScores lowers a node's scores if the node has become fuller since it bid. It does not modify its argument.
func (b *bidder) adjustedScores(scores []float64) []float64 {
	if b.headroomLost == 0 {
		return scores
	}

	loss := b.headroomLost * b.bid.fitShare()
	adjusted := slices.Clone(scores)
	for i, original := range scores {
		adjusted[i] = max(0, round4(original-loss))
	}
	return adjusted
}

// tieBreakBonus scales a node's [tieBreak] value to a score bonus between 0 and NearTie.
func (r Rules) tieBreakBonus(tie uint64) float64 { return r.NearTie * float64(tie) / math.MaxUint64 }
