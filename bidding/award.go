package bidding

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// advance takes the auction's next step after a response or a timeout, and returns the messages to send. These either
// assign tasks to nodes (awards) or ask for more bids (calls). The auction ends when no response is outstanding.
func (a *Auction) advance(now time.Time) []Effect {
	if a.Done() {
		return nil
	}

	a.barNodesWithoutData()
	a.closeBiddingIfDue(now)
	if a.isBiddingOpen() {
		return nil
	}

	// If the shortlist has not been enough to keep the tasks apart, ask more nodes first. After a search for volumes
	// there is no shortlist, and the fallbacks are nodes whose engine may be stuck.
	placements := a.allocate()
	mayAskMore := len(a.pendingAwards) == 0 && !a.lot.Call.Searched
	if mayAskMore && a.maySpreadBetter(placements, a.lot.Fallbacks) {
		return a.askMore(now)
	}

	// Award the open slots to nodes with free capacity, and wait for the responses.
	awards := a.award(placements, now)
	if len(a.pendingAwards) > 0 {
		return awards
	}

	// If slots remain, ask more nodes.
	calls := a.askMore(now)
	if len(calls) > 0 {
		return calls
	}

	// Preemption comes last: only now is it known that no node has free capacity.
	preemptingAwards := a.award(a.allocatePreempting(), now)
	if len(a.pendingAwards) == 0 {
		a.ended = now
	}
	return preemptingAwards
}

// closeBiddingIfDue closes the bidding once the auction has waited long enough for bids.
func (a *Auction) closeBiddingIfDue(now time.Time) {
	if !a.isBiddingOpen() {
		return
	}

	nothingToWaitFor := len(a.openSlots) == 0 || a.missingBids() == 0
	if nothingToWaitFor {
		a.biddingClosed = now
		return
	}
	if now.Sub(a.roundStarted) < a.lot.Deadline {
		return
	}

	a.biddingDue = a.roundStarted.Add(a.bidWait())
	if !now.Before(a.biddingDue) {
		a.biddingClosed = now
	}
}

// missingBids counts the bidders that have not responded to the call.
func (a *Auction) missingBids() int {
	missing := 0
	for _, node := range a.bidderList {
		if !node.answered {
			missing++
		}
	}
	return missing
}

// bidWait returns how long after the start of a round the missing bids are worth waiting for, given the bids so far.
func (a *Auction) bidWait() time.Duration {
	placements := a.allocate()
	if len(placements) == len(a.openSlots) && !a.awaitsBetterFit(placements) {
		if a.maySpreadBetter(placements, a.lateBidders()) {
			return max(a.lot.Deadline, MaxDeadline)
		}
		return a.lot.Deadline
	}

	// If most nodes of a full shortlist are late, the cluster is overloaded. Asking more nodes or repeating the auction
	// would waste the bids in flight and add to the load.
	asked := len(a.bidderList)
	if asked >= ShortlistBest && a.missingBids() > asked/2 {
		return OverloadDeadline
	}

	// If only a late node can take a task, giving up gains nothing: that node would miss the next auction too.
	hasAlternative := len(placements) > 0 || len(a.lot.Fallbacks) > 0 || len(a.allocatePreempting()) > 0
	if !hasAlternative {
		return SlowBidDeadline
	}
	return MaxDeadline
}

// allocate chooses nodes for the tasks that have none yet, from what remains of the bids. It does not commit to the
// result.
func (a *Auction) allocate() []Placement {
	if len(a.openSlots) == 0 {
		return nil
	}

	curves := a.usableCurves()
	rules := Rules{
		Seed:      a.lot.Seed,
		Barred:    a.barredNodes(),
		Spread:    a.spread(),
		StopFirst: a.lot.StopFirst,
		TaskSize:  a.lot.Call.TaskSize,
		NearTie:   a.nearTie,
	}

	if !slices.ContainsFunc(curves, a.isLastResort) {
		return Allocate(a.openSlots, curves, rules)
	}

	// First try without the nodes whose capacity another service also needs.
	preferred := slices.DeleteFunc(slices.Clone(curves), a.isLastResort)
	placed := Allocate(a.openSlots, preferred, rules)
	if len(placed) > 0 || a.awardCount() > 0 {
		return placed
	}

	// Only the service's first task may use such capacity. The winners cannot enforce that alone:
	// each may expect the other service to get the capacity that this auction takes elsewhere.
	placed = Allocate(a.openSlots, curves, rules)
	return placed[:min(1, len(placed))]
}

// awardCount returns the number of slots that were awarded and not refused.
func (a *Auction) awardCount() int {
	count := 0
	for _, node := range a.bidderList {
		count += node.awardCount()
	}
	return count
}

// usableCurves returns the remaining offers of each node that may compete for the unplaced tasks.
func (a *Auction) usableCurves() []Curve {
	// A node that has the job's volumes wins even if it must preempt. Any other node would start without the data.
	minVolumeShare := a.maxPreemptorVolumeShare()

	curves := make([]Curve, 0, len(a.bidderList))
	for _, node := range a.bidderList {
		curve := node.unusedOffers(a.lot.Call.TaskSize)
		if curve.Volumes < minVolumeShare {
			continue
		}

		curve.StopFirst = slices.DeleteFunc(curve.StopFirst, func(offer SlotScore) bool { return a.slots[offer.Slot].KeepsOld })
		curves = append(curves, curve)
	}
	return curves
}

// barredNodes returns, for each open slot, the nodes that must not get it.
func (a *Auction) barredNodes() map[int][]api.NodeID {
	barred := map[int][]api.NodeID{}
	for _, slot := range a.openSlots {
		if nodes := a.slots[slot].Barred; len(nodes) > 0 {
			barred[slot] = nodes
		}
	}
	return barred
}

// awardCount returns the number of slots that the bidder was awarded and has not refused.
func (b *bidder) awardCount() int { return b.usedRegular + len(b.usedStopFirst) + b.usedPreemptions }

// unusedOffers returns what remains of a node's bid after the tasks that it has already won.
func (b *bidder) unusedOffers(taskSize api.Bytes) Curve {
	curve := Curve{Node: b.ID, Zone: b.Zone, Volumes: b.bid.volumeShare(), Spare: b.remainingSpare(taskSize), NoNetwork: b.NoNetwork}
	curve.GroupCopy = b.GroupCopy
	curve.Interrupts = b.bid.Interrupts
	if b.exclusion != nil || !b.answered {
		return curve // the bidder offers nothing
	}

	regularScores, stopFirstScores := b.bid.splitScores()
	used := min(b.usedRegular, len(regularScores))
	curve.Scores = b.adjustedScores(regularScores[used:])

	for i, slot := range b.bid.StopFirst {
		if !b.usedStopFirst[slot] {
			curve.StopFirst = append(curve.StopFirst, SlotScore{Slot: slot, Score: stopFirstScores[i]})
		}
	}
	return curve
}

// splitScores divides the scores of a valid bid into two parts. The scores for additional instances come first, followed
// by one score for each slot in [Bid.StopFirst].
func (b *Bid) splitScores() (regular, stopFirst []float64) {
	boundary := len(b.Scores) - len(b.StopFirst)
	return b.Scores[:boundary], b.Scores[boundary:]
}

// useOffer deducts the placement from the node's bid.
func (b *bidder) useOffer(p Placement) {
	switch {
	case p.StopFirst:
		b.usedStopFirst[p.Slot] = true
	case p.Preemption != nil:
		b.usedPreemptions++
	default:
		b.usedRegular++
	}
}

// releaseOffer undoes useOffer, so that the offer is available again.
func (b *bidder) releaseOffer(p Placement) {
	switch {
	case p.StopFirst:
		delete(b.usedStopFirst, p.Slot)
	case p.Preemption != nil:
		b.usedPreemptions--
	default:
		b.usedRegular--
	}
}

// award assigns the tasks to the nodes that won them, and returns the messages that notify these nodes. A dry run marks
// the tasks as placed and sends nothing.
func (a *Auction) award(placements []Placement, now time.Time) []Effect {
	if len(placements) == 0 {
		return nil
	}

	winners, slotsByNode := a.useOffers(placements)
	a.closeSlots(placements)

	if a.lot.Dry {
		for _, placement := range placements {
			a.slots[placement.Slot].place(placement)
		}
		return nil
	}

	// A node gets several messages if its slots do not fit into one frame.
	var effects []Effect
	for _, node := range winners {
		for _, slots := range a.splitByFrame(slotsByNode[node]) {
			pending := &sentAward{to: node, slots: slots, firstSent: now, timeout: a.initialAwardTimeout()}
			effects = append(effects, a.send(pending, now))
		}
	}
	return effects
}

// useOffers deducts each placement (a slot and the node that won it) from that node's bid, so that the same capacity is not awarded twice.
// It also adds a row for each to the auction's log. It returns the winning nodes in order, and the slots to award to each.
func (a *Auction) useOffers(placements []Placement) ([]api.NodeID, map[api.NodeID][]sentSlot) {
	// Winners are told how many slots were awarded before theirs, so that only one of them treats its slot as the service's first task. See
	// [AwardSlot.PrecedingAwards].
	awardedSoFar := a.awardCount()

	var winners []api.NodeID
	slotsByNode := map[api.NodeID][]sentSlot{}
	for _, placement := range placements {
		node := placement.Node
		if slotsByNode[node] == nil {
			winners = append(winners, node)
		}
		slotsByNode[node] = append(slotsByNode[node], sentSlot{
			Placement:       placement,
			row:             len(a.rows),
			precedingAwards: awardedSoFar,
			minHeadroom:     a.requiredHeadroom(placement),
		})

		a.bidders[node].useOffer(placement)
		a.rows = append(a.rows, a.rowForRecord(placement))
		awardedSoFar++
	}
	return winners, slotsByNode
}

// closeSlots removes the slots of the placements from the open slots.
func (a *Auction) closeSlots(placements []Placement) {
	placed := make(map[int]bool, len(placements))
	for _, placement := range placements {
		placed[placement.Slot] = true
	}
	a.openSlots = slices.DeleteFunc(a.openSlots, func(slot int) bool { return placed[slot] })
}

// initialAwardTimeout returns how long to wait for a response after an award is first sent.
func (a *Auction) initialAwardTimeout() time.Duration {
	if a.resendsAwards() {
		return AwardResend
	}
	return AwardTimeout
}

// send builds the message that assigns tasks to a node, and starts waiting for the response. The caller transmits it. Each
// message gets a new sequence number, even if it repeats an earlier one.
func (a *Auction) send(pending *sentAward, now time.Time) Effect {
	message := &Award{
		Wire:    wire.MaxVersion,
		Auction: a.lot.ID,
		Boot:    a.lot.Boot,
		Seq:     a.seq.Next(),
		Job:     a.lot.JobRecord,
		Count:   a.lot.CountRecord,
	}
	for _, sent := range pending.slots {
		message.Slots = append(message.Slots, a.awardSlot(sent))
	}

	pending.due = now.Add(pending.timeout)
	a.pendingAwards[message.Seq] = pending
	return Effect{To: pending.to, Award: message}
}

// resend repeats an unanswered award to the same node, with a new sequence number and a longer timeout.
func (a *Auction) resend(seq uint64, now time.Time) Effect {
	award := a.pendingAwards[seq]
	delete(a.pendingAwards, seq)
	award.timeout = min(2*award.timeout, maxResend)
	return a.send(award, now)
}

// awardSlot builds the entry for one slot in an award message.
func (a *Auction) awardSlot(sent sentSlot) AwardSlot {
	slot := a.slots[sent.Slot]
	return AwardSlot{
		Slot:            sent.Slot,
		Epoch:           slot.Epoch,
		Failures:        slot.Failures,
		Record:          slot.Record,
		Pin:             slot.Pin,
		Reason:          slot.Reason,
		ReasonCode:      slot.ReasonCode,
		HostDown:        slot.HostDown,
		Move:            slot.Move,
		WinReason:       explainWin(a.rows[sent.row]),
		StopFirst:       sent.StopFirst,
		MayPreempt:      sent.Preemption != nil,
		PrecedingAwards: sent.precedingAwards,
		MinSpare:        a.requiredSpareMemory(sent.Placement),
		MinHeadroom:     sent.minHeadroom,
	}
}

// explainWin describes for users why a node won a slot, such as "0.871 before vps1 0.693".
func explainWin(row api.SheetRow) string {
	if row.RunnerUp == "" {
		return row.Win() + ", the only available node"
	}
	return row.Win()
}

// checkBid returns an error if the bid is invalid or does not match this auction.
func (a *Auction) checkBid(bid Bid) error {
	if err := bid.Check(); err != nil {
		return err
	}

	regularScores, _ := bid.splitScores()
	if len(regularScores) > len(a.lot.Call.Slots) {
		return fmt.Errorf("the bid has %d scores for %d tasks", len(regularScores), len(a.lot.Call.Slots))
	}

	namedSlots := slices.Clone(bid.StopFirst)
	for slot := range bid.Taken {
		namedSlots = append(namedSlots, slot)
	}
	for _, slot := range namedSlots {
		if a.slots[slot] == nil {
			return errors.New("the bid names a task that is not in the auction")
		}
	}
	return nil
}
