package bidding

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// maxRecordScores is the number of scores per bid that an auction record keeps. A bid can have thousands, and the first few show the
// trend.
const maxRecordScores = 16

// maxRecordPreemptions is the number of preemption offers per bid that an auction record keeps.
const maxRecordPreemptions = 4

// Record returns the auction's record so far: the nodes that were asked, their bids, and the awards. Bids are sorted best first.
func (a *Auction) Record(now time.Time) api.Sheet {
	if a.Done() {
		now = a.ended
	}
	closed := a.biddingClosed
	if closed.IsZero() {
		closed = now
	}

	s := api.Sheet{
		ID:             a.lot.ID,
		Job:            a.lot.Call.Job.Name,
		Life:           a.lot.Call.Incarnation,
		Slots:          slices.Clone(a.lot.Call.Slots),
		Reason:         a.lot.Reason,
		Auctioneer:     a.lot.Auctioneer,
		AuctioneerName: a.lot.AuctioneerName,
		StartedAt:      a.started,
		Known:          a.lot.Known,
		Bids:           make([]api.SheetBid, 0, len(a.order)),
		NotAsked:       a.notAsked(),
		Awards:         append([]api.SheetRow{}, a.rows...),
		CallMS:         milliseconds(closed.Sub(a.started)),
		AwardMS:        milliseconds(now.Sub(closed)),
		TotalMS:        milliseconds(now.Sub(a.started)),
	}

	for _, b := range a.order {
		s.Bids = append(s.Bids, b.recordBid(a.lot.Call.Size))
	}

	// Rank each bid by its first offer. The value -1 puts bids without a score last.
	firstOffer := func(b api.SheetBid) offer {
		o := offer{node: b.Node, score: -1, volumes: -1, tie: tieBreak(a.lot.Seed, b.Node)}
		if len(b.Scores) > 0 {
			bid := &a.bidders[b.Node].bid
			o.score = b.Scores[0]
			o.volumes = bid.volumes()
			o.shortfall = Shortfall(a.lot.Call.Size, bid.Spare)
		}
		return o
	}
	slices.SortFunc(s.Bids, func(x, y api.SheetBid) int { return firstOffer(x).compare(firstOffer(y)) })
	return s
}

// notAsked returns the nodes that were not asked.
func (a *Auction) notAsked() []api.NotAsked {
	return slices.DeleteFunc(append([]api.NotAsked{}, a.lot.NotAsked...), func(n api.NotAsked) bool { return a.bidders[n.Node] != nil })
}

// recordBid returns the bidder's entry in the auction record, with long lists truncated. The size is the expected memory use of one
// task.
func (b *bidder) recordBid(size api.Bytes) api.SheetBid {
	entry := api.SheetBid{
		Node:      b.ID,
		NodeName:  b.Name,
		Scores:    append([]float64{}, b.bid.Scores[:min(maxRecordScores, len(b.bid.Scores))]...),
		Terms:     append([]api.Term{}, b.bid.Terms...),
		Free:      b.bid.Free,
		HasImage:  b.bid.HasImage,
		StopFirst: len(b.bid.StopFirst) > 0,
		Refusal:   b.bid.Refusal,
		TookMS:    milliseconds(b.took),
		Overfills: len(b.bid.Scores) > len(b.bid.StopFirst) && size > b.bid.Spare,
	}

	for _, values := range b.bid.LaterTerms[:min(maxRecordScores-1, len(b.bid.LaterTerms))] {
		entry.LaterTerms = append(entry.LaterTerms, values[:min(len(values), len(entry.Terms))])
	}
	for _, p := range b.bid.Preemptions[:min(maxRecordPreemptions, len(b.bid.Preemptions))] {
		entry.Preemptions = append(entry.Preemptions, api.SheetPreemption{
			Score: p.Score, Terms: p.Terms, Stops: p.Names, Priority: p.Priority,
		})
	}

	if entry.Refusal == nil {
		entry.Refusal = b.refusal()
	}
	if len(b.bid.Preemptions) > 0 && entry.Refusal != nil {
		refusal := *entry.Refusal
		refusal.Reason += "; would run the task " + b.bid.Preemptions[0].String()
		entry.Refusal = &refusal
	}
	if b.late && entry.Refusal == nil {
		entry.Refusal = refuseFor(time.Second, CodeNoAnswer, "bid after the deadline")
	}
	return entry
}

// recordRow returns the row of the auction record for a slot that is about to be awarded.
func (a *Auction) recordRow(p Placement) api.SheetRow {
	r := api.SheetRow{
		Slot:          p.Slot,
		Epoch:         a.slots[p.Slot].Epoch,
		Node:          p.Node,
		NodeName:      a.bidders[p.Node].Name,
		Score:         p.Score,
		RunnerUp:      p.RunnerUp,
		RunnerUpScore: p.RunnerUpScore,
		Outranked:     p.Outranked,
		Outcome:       "silent", // until answered
	}

	if p.Preemption != nil {
		r.Preempts = true
		r.Reason = p.Preemption.String()
	}
	if b := a.bidders[p.RunnerUp]; b != nil {
		r.RunnerUpName = b.Name
	}
	return r
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
