package bidding

import "slices"

// This file covers how an auction keeps a job's tasks apart. The auctioneer does the counting, so the bids of all releases
// are ranked alike.

// spread returns where the job's tasks are, including those that this auction has placed or is awarding.
func (a *Auction) spread() Spread {
	spread := a.lot.Call.Spread().clone()
	for _, slot := range a.slots {
		if slot.placed != nil {
			spread.add(slot.placed.Node, a.bidders[slot.placed.Node].Zone)
		}
	}
	for _, award := range a.pendingAwards {
		for range award.slots {
			spread.add(award.to, a.bidders[award.to].Zone)
		}
	}
	return spread
}

// lateBidders returns the nodes that were asked and have not bid yet.
func (a *Auction) lateBidders() []Candidate {
	var late []Candidate
	for _, node := range a.bidderList {
		if !node.answered {
			late = append(late, node.Candidate)
		}
	}
	return late
}

// maySpreadBetter reports whether one of the nodes, whose bids are unknown, appears able to take a task that would
// otherwise share a node or zone with another one.
func (a *Auction) maySpreadBetter(placements []Placement, nodes []Candidate) bool {
	if len(nodes) == 0 {
		return false
	}
	sharing := slices.DeleteFunc(slices.Clone(placements), func(p Placement) bool { return p.standing.ZoneTasks == 0 })
	if len(sharing) == 0 {
		return false
	}
	worst := slices.MaxFunc(sharing, func(x, y Placement) int { return x.standing.Compare(y.standing) })

	spread := a.spread()
	for _, placement := range placements {
		if placement.Slot != worst.Slot {
			spread.add(placement.Node, a.bidders[placement.Node].Zone)
		}
	}

	for _, node := range nodes {
		if node.countFittingByReservation(&a.lot.Call) == 0 || slices.Contains(a.slots[worst.Slot].Barred, node.ID) {
			continue
		}

		// Merely evening out the counts is not worth a delay.
		standing := node.estimateStanding(&a.lot.Call, spread)
		addsNode := standing.NodeTasks == 0 && worst.standing.NodeTasks > 0
		addsZone := standing.ZoneTasks == 0
		if (addsNode || addsZone) && standing.Compare(worst.standing) < 0 {
			return true
		}
	}
	return false
}
