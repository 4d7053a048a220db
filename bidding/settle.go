package bidding

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// This file records a node's answer to the tasks that it was awarded.

// settleSlots records which of the tasks sent to a node it has accepted or refused. It returns those that the response
// does not mention.
func (a *Auction) settleSlots(award *sentAward, outcomes []Outcome, now time.Time) []sentSlot {
	bySlot := make(map[int]Outcome, len(outcomes))
	for _, outcome := range outcomes {
		bySlot[outcome.Slot] = outcome
	}

	var omitted []sentSlot
	for _, sent := range award.slots {
		if outcome, ok := bySlot[sent.Slot]; ok {
			a.settleSlot(sent, outcome, now.Sub(award.firstSent))
		} else {
			omitted = append(omitted, sent)
		}
	}
	return omitted
}

// settleSlot records whether a node accepted or refused a task that it won. A refused task is offered again if that can
// help.
func (a *Auction) settleSlot(sent sentSlot, outcome Outcome, latency time.Duration) {
	slot := a.slots[sent.Slot]
	row := &a.rows[sent.row]
	row.TookMS = milliseconds(latency)

	if outcome.Accepted {
		row.Outcome = "accepted"
		slot.place(sent.Placement)
		return
	}

	refusal := outcome.Refusal
	if refusal == nil {
		refusal = refuseTemporarily(time.Second, CodeStaleEpoch, "has a conflicting record of the task")
	}
	row.Outcome = "refused"
	row.Reason = refusal.Reason
	slot.addRefusal(sent.Node, refusal)

	node := a.bidders[sent.Node]
	node.releaseOffer(sent.Placement)
	if !isAboutSlot(refusal.Code) {
		node.exclusion = refusal // the node gets no more awards
	}

	if !slot.isWorthRetrying(outcome, refusal.Code) {
		slot.done = true
		return
	}
	a.prepareRetry(sent, outcome, refusal.Code)
	a.reopen(slot)
}

// isWorthRetrying reports whether this auction should keep trying to place a task that a node has refused. The epochs
// number the attempts to run the task: s.Epoch is the refused attempt, and outcome.Epoch is the latest that the node
// knows.
func (s *slotState) isWorthRetrying(outcome Outcome, refusalCode string) bool {
	switch refusalCode {
	case CodeStaleAward, CodeNotWanted, CodeRival, CodeMayHaveRun, CodeTooFewDisks:
		return false // another auction has the slot, or every other node would refuse as well
	case CodeWithdrawn:
		return false // the task has a node
	case CodeAfterStop, CodePreparing:
		return false // the bidder will take the slot later, so no other node needs to pull the image
	}

	if outcome.Epoch < s.Epoch {
		return true // the awarded epoch is still unused
	}
	if outcome.Unserved {
		// No task runs under the used epoch, so retry with a higher one. Give up if no epoch is left, or if the
		// epoch rises faster than this auction can follow.
		return outcome.Epoch < MaxEpoch-1 && s.epochRaises < maxEpochRaises
	}
	return false // another node has the slot
}

// prepareRetry learns from a node's refusal of a task, so that the next try does not fail for the same reason.
func (a *Auction) prepareRetry(sent sentSlot, outcome Outcome, refusalCode string) {
	slot := a.slots[sent.Slot]
	node := a.bidders[sent.Node]

	// This attempt number (epoch) has been used already. Retry with the next one.
	if outcome.Epoch >= slot.Epoch {
		slot.Epoch = outcome.Epoch + 1
		slot.epochRaises++
		return
	}

	// The node has less spare memory than the award required.
	if refusalCode == CodeOverfills && a.requiredSpareMemory(sent.Placement) > 0 {
		// Record less than one task needs. Later awards to the node then require none, so the auction terminates.
		spare := min(outcome.Spare, a.lot.Call.TaskSize-1)
		node.spareLeft = &spare
		return
	}

	// The node has filled up since its bid, so the runner-up may be better now.
	if refusalCode == CodeOutbid && sent.minHeadroom > 0 {
		a.noteOutbid(node, min(outcome.Headroom, sent.minHeadroom))
		return
	}

	// After any other refusal, offer the slot only to other nodes.
	slot.Barred = append(slot.Barred, sent.Node)
}

// giveUp stops waiting for a node to confirm the tasks that it won, and gives it no more. The tasks are offered to other
// nodes, unless the job must not risk running them twice ([Lot.Frozen]).
func (a *Auction) giveUp(seq uint64, why string, now time.Time) {
	award := a.pendingAwards[seq]
	delete(a.pendingAwards, seq)

	refusal := refuseTemporarily(time.Second, CodeNoAnswer, "did not confirm the task: %s", why)
	if node := a.bidders[award.to]; node.exclusion == nil {
		node.exclusion = refusal
	}

	for _, sent := range award.slots {
		row := &a.rows[sent.row]
		row.Outcome = "silent"
		row.Reason = why
		row.TookMS = milliseconds(now.Sub(award.firstSent))

		slot := a.slots[sent.Slot]
		slot.addRefusal(award.to, refusal)

		// The node may have accepted this attempt, so the next one needs a higher number (epoch).
		slot.unansweredEpoch = slot.Epoch
		slot.Epoch++
		if a.lot.Frozen || slot.Epoch >= MaxEpoch {
			slot.done = true
			continue
		}
		a.reopen(slot)
	}
}

// reopen offers a slot to the bidders again, unless the auction is done with it.
func (a *Auction) reopen(slot *slotState) {
	if slot.done {
		return
	}
	position, _ := slices.BinarySearch(a.openSlots, slot.Slot)
	a.openSlots = slices.Insert(a.openSlots, position, slot.Slot)
}

// place records the slot's final placement.
func (s *slotState) place(p Placement) {
	s.placed = &Placed{
		Slot:       p.Slot,
		Epoch:      s.Epoch,
		Node:       p.Node,
		Score:      p.Score,
		StopFirst:  p.StopFirst,
		Preemption: p.Preemption,
	}
}

// addRefusal records why a node did not take the slot.
func (s *slotState) addRefusal(node api.NodeID, refusal *api.Refusal) {
	s.refusals = append(s.refusals, NodeRefusal{Node: node, Refusal: *refusal})
}
