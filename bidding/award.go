package bidding

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// advance moves the auction forward after an event, and returns the messages to send. Once bidding has closed, it awards the open
// slots. If slots remain after all awards are answered, it asks more nodes and finally tries preemption. The auction ends when there is
// no response left to wait for.
func (a *Auction) advance(now time.Time) []Effect {
	if a.Done() {
		return nil
	}

	if a.biddingClosed.IsZero() {
		if !a.shouldCloseBidding(now) {
			return nil
		}
		a.biddingClosed = now
	}

	a.excludeByFoundVolumes()
	effects := a.award(a.allocate(), now)
	if len(a.unsettled) > 0 {
		return effects
	}

	if calls := a.askMore(now); len(calls) > 0 {
		return calls
	}

	// Preemption comes last: only now is it known that no node has free capacity.
	effects = a.award(a.allocatePreempting(), now)
	if len(a.unsettled) == 0 {
		a.ended = now
	}
	return effects
}

// shouldCloseBidding reports whether the auction has waited long enough for bids. Bidding closes when all nodes have responded, or at
// the lot's deadline if the bids cover all slots well. Otherwise the auction is marked as extended, and bidding stays open until
// lastDeadline at most.
func (a *Auction) shouldCloseBidding(now time.Time) bool {
	waiting := slices.ContainsFunc(a.order, func(b *bidder) bool { return !b.answered })
	elapsed := now.Sub(a.called)
	switch {
	case len(a.open) == 0, !waiting, elapsed >= a.lastDeadline():
		return true
	case elapsed < a.lot.Deadline:
		return false
	}

	placements := a.allocate()
	a.extended = len(placements) < len(a.open) || a.awaitsBetterFit(placements)
	return !a.extended
}

// lastDeadline returns the longest time that the auction waits for missing bids. It waits longer if most nodes of a full shortlist are
// late, which indicates an overloaded cluster. Asking more nodes or repeating the auction would then waste the bids in flight and add
// to the load.
func (a *Auction) lastDeadline() time.Duration {
	missing := 0
	for _, b := range a.order {
		if !b.answered {
			missing++
		}
	}

	if len(a.order) >= ShortlistBest && missing > len(a.order)/2 {
		return OverloadDeadline
	}
	return MaxDeadline
}

// allocate chooses nodes for the open slots from the unused offers. It does not award anything.
func (a *Auction) allocate() []Placement {
	if len(a.open) == 0 {
		return nil
	}

	barred := map[int][]api.NodeID{}
	for _, slot := range a.open {
		if s := a.slots[slot]; len(s.Barred) > 0 {
			barred[slot] = s.Barred
		}
	}

	curves := make([]Curve, 0, len(a.order))
	for _, b := range a.order {
		curves = append(curves, b.remaining(a.lot.Call.Size))
	}

	// A node that has the job's volumes wins even if it must preempt. Any other node would start without the data.
	minVolumes := a.volumesByPreempting()
	curves = slices.DeleteFunc(curves, func(c Curve) bool { return c.Volumes < minVolumes })

	rules := Rules{Seed: a.lot.Seed, Barred: barred, Instances: a.instancesByZone(), Size: a.lot.Call.Size, NearTie: a.nearTie}

	// First try without the nodes whose capacity another service also needs.
	if slices.ContainsFunc(curves, a.isLastResort) {
		others := slices.DeleteFunc(slices.Clone(curves), a.isLastResort)
		if placed := Allocate(a.open, others, rules); len(placed) > 0 {
			return placed
		}
	}
	return Allocate(a.open, curves, rules)
}

// instancesByZone counts the job's instances in each zone, including the ones awarded in this auction. It returns nil unless the job is
// spread over a node label.
func (a *Auction) instancesByZone() map[string]int {
	if a.lot.Call.Job.SpreadOver == "" {
		return nil
	}

	instances := maps.Clone(a.lot.Call.Zones)
	if instances == nil {
		instances = map[string]int{}
	}
	for _, b := range a.order {
		instances[b.Zone] += b.awarded()
	}
	return instances
}

// awarded returns the number of slots that the bidder was awarded and has not refused.
func (b *bidder) awarded() int { return b.usedBeside + len(b.usedStopFirst) + b.usedPreemptions }

// remaining returns the bidder's offers that have not been used for an award yet. The size is the expected memory use of one task.
func (b *bidder) remaining(size api.Bytes) Curve {
	c := Curve{Node: b.ID, Zone: b.Zone, Volumes: b.bid.volumes(), Spare: b.remainingSpare(size)}
	if b.withdrawn != nil || !b.answered {
		return c
	}

	// The scores for additional instances come first, followed by one score for each stop-first slot.
	beside := len(b.bid.Scores) - len(b.bid.StopFirst)
	c.Scores = b.adjustedScores(b.bid.Scores[min(b.usedBeside, beside):beside])
	for i, slot := range b.bid.StopFirst {
		if !b.usedStopFirst[slot] {
			c.StopFirst = append(c.StopFirst, SlotScore{Slot: slot, Score: b.bid.Scores[beside+i]})
		}
	}
	return c
}

// use marks the offer behind the placement as used.
func (b *bidder) use(p Placement) {
	switch {
	case p.StopFirst:
		b.usedStopFirst[p.Slot] = true
	case p.Preemption != nil:
		b.usedPreemptions++
	default:
		b.usedBeside++
	}
}

// release undoes use, so that the offer is available again.
func (b *bidder) release(p Placement) {
	switch {
	case p.StopFirst:
		delete(b.usedStopFirst, p.Slot)
	case p.Preemption != nil:
		b.usedPreemptions--
	default:
		b.usedBeside--
	}
}

// award commits the placements and returns the award messages to send. A node gets several messages if its slots do not fit into one
// frame. A dry run marks the slots as placed and sends nothing.
func (a *Auction) award(placements []Placement, now time.Time) []Effect {
	if len(placements) == 0 {
		return nil
	}

	placed := make(map[int]bool, len(placements))
	byNode := map[api.NodeID][]sentSlot{}
	var nodes []api.NodeID
	awardedBefore := 0
	for _, b := range a.order {
		awardedBefore += b.awarded()
	}

	// Consume the winning offers, and group the slots by node.
	for i, p := range placements {
		placed[p.Slot] = true
		sent := sentSlot{Placement: p, row: len(a.rows), after: awardedBefore + i, ifHeadroom: a.requiredHeadroom(p)}
		a.bidders[p.Node].use(p)
		if byNode[p.Node] == nil {
			nodes = append(nodes, p.Node)
		}
		byNode[p.Node] = append(byNode[p.Node], sent)
		a.rows = append(a.rows, a.recordRow(p))
	}
	a.open = slices.DeleteFunc(a.open, func(slot int) bool { return placed[slot] })

	if a.lot.Dry {
		for _, p := range placements {
			a.slots[p.Slot].place(p)
		}
		return nil
	}

	timeout := AwardTimeout
	if a.lot.StopFirst {
		timeout = AwardResend
	}

	var effects []Effect
	for _, node := range nodes {
		for _, slots := range a.splitByFrame(byNode[node]) {
			effects = append(effects, a.send(&sentAward{to: node, slots: slots, at: now, timeout: timeout}, now))
		}
	}
	return effects
}

// send builds the message for an award under a new sequence number, registers the award as unanswered, and restarts its timeout.
func (a *Auction) send(pending *sentAward, now time.Time) Effect {
	pending.due = now.Add(pending.timeout)
	aw := &Award{Wire: wire.MaxVersion, Auction: a.lot.ID, Boot: a.lot.Boot, Seq: a.seq.Next(), Job: a.lot.JobRecord}
	for _, p := range pending.slots {
		slot := a.slots[p.Slot]
		aw.Slots = append(aw.Slots, AwardSlot{
			Slot: p.Slot, Epoch: slot.Epoch, Failures: slot.Failures, Record: slot.Record,
			Pin: slot.Pin, Reason: slot.Reason, ReasonCode: slot.ReasonCode,
			Won: explainWin(a.rows[p.row]), StopFirst: p.StopFirst, MayPreempt: p.Preemption != nil, After: p.after,
			IfSpare: a.requiredSpareMemory(p.Placement), IfHeadroom: p.ifHeadroom,
		})
	}

	a.unsettled[aw.Seq] = pending
	return Effect{To: pending.to, Award: aw}
}

// explainWin describes for users why a node won a slot, such as "0.871 before vps1 0.693".
func explainWin(row api.SheetRow) string {
	if row.RunnerUp == "" {
		return row.Win() + ", the only available node"
	}
	return row.Win()
}

// settleSlot records whether a node accepted or refused one slot of an award. A refused slot is offered again, unless the reason for
// the refusal shows that trying another node would not help.
func (a *Auction) settleSlot(sent sentSlot, outcome Outcome, took time.Duration) {
	slot := a.slots[sent.Slot]
	node := a.bidders[sent.Node]
	row := &a.rows[sent.row]
	row.TookMS = milliseconds(took)

	if outcome.Accepted {
		row.Outcome = "accepted"
		slot.place(sent.Placement)
		return
	}

	refusal := outcome.Refusal
	if refusal == nil {
		refusal = refuseFor(time.Second, CodeStaleEpoch, "has a conflicting record of the task")
	}
	row.Outcome, row.Reason = "refused", refusal.Reason
	slot.refuse(sent.Node, refusal)
	node.release(sent.Placement)

	epochTaken := outcome.Epoch >= slot.Epoch
	switch {
	case epochTaken && (!outcome.Unserved || outcome.Epoch >= MaxEpoch-1 || slot.epochRaises == maxEpochRaises):
		slot.done = true // another node has the slot, or its epoch rises faster than this auction can follow
	case slices.Contains([]string{CodeStaleAward, CodeNotWanted, CodeRival, CodeMayHaveRun, CodeTooFewDisks}, refusal.Code):
		slot.done = true // another auction has the slot, or every other node would refuse as well
	case refusal.Code == CodeAfterStop, refusal.Code == CodePreparing:
		slot.done = true // the bidder will take the slot later, so no other node needs to pull the image
	case epochTaken:
		// The epoch has been used, but no task runs under it. Retry with the next epoch.
		slot.Epoch, slot.epochRaises = outcome.Epoch+1, slot.epochRaises+1
	case refusal.Code == CodeOverfills && a.requiredSpareMemory(sent.Placement) > 0:
		// Record less memory than one task needs. Later awards to the node then skip this check, so the auction terminates.
		spare := min(outcome.Spare, a.lot.Call.Size-1)
		node.spareLeft = &spare
	case refusal.Code == CodeOutbid && sent.ifHeadroom > 0:
		a.noteOutbid(node, min(outcome.Headroom, sent.ifHeadroom))
	default:
		slot.Barred = append(slot.Barred, sent.Node)
	}

	if !isAboutSlot(refusal.Code) {
		node.withdrawn = refusal
	}
	a.reopen(slot)
}

// timedOut handles an award that got no response in time. Its slots normally go to other nodes. If the task must not run twice, the
// award is resent to the same node with a longer timeout instead.
func (a *Auction) timedOut(seq uint64, why string, now time.Time) []Effect {
	if !a.lot.StopFirst {
		a.giveUp(seq, why, now)
		return nil
	}

	award := a.unsettled[seq]
	delete(a.unsettled, seq)
	award.timeout = min(2*award.timeout, maxResend)
	return []Effect{a.send(award, now)}
}

// giveUp stops waiting for the response to an award, and excludes the node from further awards. The node may have accepted the slots,
// so they are offered to other nodes under a higher epoch. The slots of a frozen lot are not offered again.
func (a *Auction) giveUp(seq uint64, why string, now time.Time) {
	award := a.unsettled[seq]
	delete(a.unsettled, seq)

	refusal := refuseFor(time.Second, CodeNoAnswer, "no response to the award: %s", why)
	if b := a.bidders[award.to]; b.withdrawn == nil {
		b.withdrawn = refusal
	}

	for _, sent := range award.slots {
		row, slot := &a.rows[sent.row], a.slots[sent.Slot]
		row.Outcome = "silent"
		row.Reason = why
		row.TookMS = milliseconds(now.Sub(award.at))

		slot.refuse(award.to, refusal)
		slot.unanswered = slot.Epoch
		slot.Epoch++
		slot.done = slot.done || a.lot.Frozen || slot.Epoch >= MaxEpoch
		a.reopen(slot)
	}
}

// reopen offers a slot to the bidders again, unless the auction is done with it.
func (a *Auction) reopen(s *slotState) {
	if s.done {
		return
	}
	at, _ := slices.BinarySearch(a.open, s.Slot)
	a.open = slices.Insert(a.open, at, s.Slot)
}

// place records the slot's final placement.
func (s *slotState) place(p Placement) {
	s.placed = &Placed{Slot: p.Slot, Epoch: s.Epoch, Node: p.Node, Score: p.Score, StopFirst: p.StopFirst, Preemption: p.Preemption}
}

// refuse records why a node did not take the slot.
func (s *slotState) refuse(node api.NodeID, refusal *api.Refusal) {
	s.refusals = append(s.refusals, NodeRefusal{Node: node, Refusal: *refusal})
}

// checkBid returns an error if the bid is invalid or does not match this auction.
func (a *Auction) checkBid(bid Bid) error {
	if err := bid.Check(); err != nil {
		return err
	}
	if beside := len(bid.Scores) - len(bid.StopFirst); beside > len(a.lot.Call.Slots) {
		return fmt.Errorf("%d scores for %d slots", beside, len(a.lot.Call.Slots))
	}
	for _, slot := range slices.AppendSeq(slices.Clone(bid.StopFirst), maps.Keys(bid.Taken)) {
		if a.slots[slot] == nil {
			return errors.New("the bid names a slot that is not in the auction")
		}
	}
	return nil
}
