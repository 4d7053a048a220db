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
	// Phases that are still running are measured up to now.
	auctionEnd := now
	if a.Done() {
		auctionEnd = a.ended
	}
	biddingEnd := a.biddingClosed
	if a.isBiddingOpen() {
		biddingEnd = auctionEnd
	}

	return api.Sheet{
		ID:             a.lot.ID,
		Job:            a.lot.Call.Job.Name,
		Life:           a.lot.Call.Incarnation,
		Slots:          slices.Clone(a.lot.Call.Slots),
		Reason:         a.lot.Reason,
		Auctioneer:     a.lot.Auctioneer,
		AuctioneerName: a.lot.AuctioneerName,
		StartedAt:      a.started,
		Apart:          a.lot.Call.Spread().Apart,
		SpreadOver:     a.lot.Call.Job.SpreadOver,
		TaskSize:       a.lot.Call.TaskSize,
		Known:          a.lot.NodeCount,
		Bids:           a.bidsForRecord(),
		NotAsked:       a.notAsked(),
		Awards:         append([]api.SheetRow{}, a.rows...),
		CallMS:         milliseconds(biddingEnd.Sub(a.started)),
		AwardMS:        milliseconds(auctionEnd.Sub(biddingEnd)),
		TotalMS:        milliseconds(auctionEnd.Sub(a.started)),
	}
}

// bidsForRecord returns the bids for the auction record, ranked by their first offers.
func (a *Auction) bidsForRecord() []api.SheetBid {
	bids := make([]api.SheetBid, 0, len(a.bidderList))
	for _, node := range a.bidderList {
		bids = append(bids, node.bidForRecord(&a.lot.Call))
	}

	slices.SortFunc(bids, func(x, y api.SheetBid) int {
		return a.firstOffer(x.Node).compare(a.firstOffer(y.Node))
	})
	return bids
}

// firstOffer returns what a node offered for its first task, so that bids can be sorted. A node that offered nothing ranks
// last.
func (a *Auction) firstOffer(node api.NodeID) offer {
	bidder := a.bidders[node]
	bid := &bidder.bid
	tie := tieBreak(a.lot.Seed, node)
	if len(bid.Scores) == 0 {
		return offer{node: node, score: -1, standing: Standing{Volumes: -1}, tie: tie}
	}

	curve := Curve{Node: node, Zone: bidder.Zone, Volumes: bid.volumeShare(), Spare: bid.Spare, NoNetwork: bidder.NoNetwork}
	curve.GroupCopy = bidder.GroupCopy
	curve.Interrupts = bid.Interrupts
	standing := curve.standing(Rules{Spread: a.lot.Call.Spread(), TaskSize: a.lot.Call.TaskSize})
	return offer{node: node, score: bid.Scores[0], standing: standing, tie: tie}
}

// notAsked returns the nodes that were not asked in any round.
func (a *Auction) notAsked() []api.NotAsked {
	nodes := make([]api.NotAsked, 0, len(a.lot.NotAsked))
	for _, skipped := range a.lot.NotAsked {
		if a.bidders[skipped.Node] == nil {
			nodes = append(nodes, skipped)
		}
	}
	return nodes
}

// bidForRecord returns the bidder's entry in the auction record, with long lists truncated.
func (b *bidder) bidForRecord(call *Call) api.SheetBid {
	bid := &b.bid
	regularScores, _ := bid.splitScores()
	entry := api.SheetBid{
		Node:      b.ID,
		NodeName:  b.Name,
		Scores:    append([]float64{}, firstN(bid.Scores, maxRecordScores)...),
		Terms:     append([]api.Term{}, bid.Terms...),
		Free:      bid.Free,
		HasImage:  bid.HasImage,
		StopFirst: len(bid.StopFirst) > 0,
		Refusal:   b.refusalForRecord(),
		TookMS:    milliseconds(b.latency),
		Overfills: len(regularScores) > 0 && call.TaskSize > bid.Spare,
		Zone:      b.Zone,
		NodeTasks: call.Siblings[b.ID],
		ZoneTasks: call.Zones[b.Zone],
		Spare:     bid.Spare,
		NoNetwork: b.NoNetwork,
		GroupCopy: b.GroupCopy,

		Interrupts: bid.Interrupts,
	}

	// Terms explains the first score. LaterTerms explains the others, so it has one entry fewer than Scores.
	for _, values := range firstN(bid.LaterTerms, maxRecordScores-1) {
		entry.LaterTerms = append(entry.LaterTerms, firstN(values, len(entry.Terms)))
	}

	for _, preemption := range firstN(bid.Preemptions, maxRecordPreemptions) {
		entry.Preemptions = append(entry.Preemptions, api.SheetPreemption{
			Score:    preemption.Score,
			Terms:    preemption.Terms,
			Stops:    preemption.Names,
			Priority: preemption.Priority,
		})
	}
	return entry
}

// refusalForRecord returns the refusal that the auction record shows for the bidder, or nil.
func (b *bidder) refusalForRecord() *api.Refusal {
	// The bidder's own reason takes precedence over the auctioneer's.
	if b.bid.Refusal != nil {
		return b.withPreemptionNote(b.bid.Refusal)
	}
	if refusal := b.refusal(); refusal != nil {
		return b.withPreemptionNote(refusal)
	}
	if b.late {
		return refuseTemporarily(time.Second, CodeNoAnswer, "bid after the deadline")
	}
	return nil
}

// withPreemptionNote returns the refusal with the bidder's first preemption offer, if any, added to its reason.
func (b *bidder) withPreemptionNote(refusal *api.Refusal) *api.Refusal {
	if len(b.bid.Preemptions) == 0 {
		return refusal
	}

	annotated := *refusal
	annotated.Reason += "; would run the task " + b.bid.Preemptions[0].String()
	return &annotated
}

// rowForRecord describes a placement for the auction record, which shows users why a node was chosen. The outcome is
// updated when the node responds.
func (a *Auction) rowForRecord(placement Placement) api.SheetRow {
	row := api.SheetRow{
		Slot:          placement.Slot,
		Epoch:         a.slots[placement.Slot].Epoch,
		Node:          placement.Node,
		NodeName:      a.bidders[placement.Node].Name,
		Score:         placement.Score,
		RunnerUp:      placement.RunnerUp,
		RunnerUpScore: placement.RunnerUpScore,
		Outranked:     placement.Outranked,
		Outcome:       "silent", // until answered
	}
	if a.lot.Dry {
		row.Outcome = "planned"
	}

	if placement.Preemption != nil {
		row.Preempts = true
		row.Reason = placement.Preemption.String()
	}
	if runnerUp := a.bidders[placement.RunnerUp]; runnerUp != nil {
		row.RunnerUpName = runnerUp.Name
	}
	return row
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// RecordedStandings returns the standing of each node in an auction record, as it was after the given awards.
func RecordedStandings(sheet api.Sheet, earlier []api.SheetRow) map[api.NodeID]Standing {
	spread := Spread{Apart: sheet.Apart, OverLabel: sheet.SpreadOver != ""}.clone()
	curves := map[api.NodeID]*Curve{}
	for _, bid := range sheet.Bids {
		spread.Nodes[bid.Node] = bid.NodeTasks
		spread.Zones[bid.Zone] = bid.ZoneTasks
		volumes := (&Bid{Terms: bid.Terms}).volumeShare()
		curves[bid.Node] = &Curve{Node: bid.Node, Zone: bid.Zone, Volumes: volumes, Spare: bid.Spare, NoNetwork: bid.NoNetwork}
		curves[bid.Node].GroupCopy = bid.GroupCopy
		curves[bid.Node].Interrupts = bid.Interrupts
	}

	for _, award := range earlier {
		if winner := curves[award.Node]; winner != nil {
			spread.add(winner.Node, winner.Zone)
			winner.Spare -= sheet.TaskSize
		}
	}

	standings := map[api.NodeID]Standing{}
	for node, curve := range curves {
		standings[node] = curve.standing(Rules{Spread: spread, TaskSize: sheet.TaskSize})
	}
	return standings
}
