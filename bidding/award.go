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

// advance closes bidding when it is time, sends the awards that can be sent, and ends the
// auction when no award is without a response.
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

	a.barByFound()
	effects := a.award(a.allocate(), now)
	if len(a.unsettled) > 0 {
		return effects
	}

	if calls := a.askMore(now); len(calls) > 0 {
		return calls
	}

	effects = a.award(a.allocatePreempting(), now) // only now is it known that no node has room
	if len(a.unsettled) == 0 {
		a.ended = now
	}
	return effects
}

// shouldCloseBidding reports whether the auction has waited long enough for bids: everybody
// has answered, or the lot's deadline has passed and the bids cover all slots well, or
// the last deadline has passed.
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

// lastDeadline returns how long the auction waits for missing bids at most. If most of many bidders are late, the cluster is overloaded.
// Calling further nodes, or repeating the auction, would then discard the bids that are under way and add to the load.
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

// allocate places the open slots with the offers that remain.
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
	if slices.ContainsFunc(curves, a.isLastResort) {
		others := slices.DeleteFunc(slices.Clone(curves), a.isLastResort)
		if placed := Allocate(a.open, others, rules); len(placed) > 0 {
			return placed
		}
	}
	return Allocate(a.open, curves, rules)
}

// instancesByZone counts the instances of the job by zone if they are to be spread evenly, with those that were
// awarded in this auction. Otherwise it returns nil.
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

// awarded counts the slots that b was awarded and has not refused.
func (b *bidder) awarded() int { return b.usedBeside + len(b.usedStopFirst) + b.usedPreemptions }

// remaining returns the offers in b's bid that have not been awarded yet. Size is that of the call.
func (b *bidder) remaining(size api.Bytes) Curve {
	c := Curve{Node: b.ID, Zone: b.Zone, Volumes: b.bid.volumes(), Spare: b.remainingSpare(size)}
	if b.withdrawn != nil || !b.answered {
		return c
	}

	beside := len(b.bid.Scores) - len(b.bid.StopFirst)
	c.Scores = b.lowered(b.bid.Scores[min(b.usedBeside, beside):beside])
	for i, slot := range b.bid.StopFirst {
		if !b.usedStopFirst[slot] {
			c.StopFirst = append(c.StopFirst, SlotScore{Slot: slot, Score: b.bid.Scores[beside+i]})
		}
	}
	return c
}

// use takes the offer behind p out of what remains of b's bid. release puts it back.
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

// award makes the placements and returns the awards to send. A node can get several, since
// each must fit into a frame.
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

	for i, p := range placements {
		placed[p.Slot] = true
		sent := sentSlot{Placement: p, row: len(a.rows), after: awardedBefore + i, ifHeadroom: a.reliesOnHeadroom(p)}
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

// send returns the award message for s under a new sequence number, and restarts its timeout.
func (a *Auction) send(s *sentAward, now time.Time) Effect {
	s.due = now.Add(s.timeout)
	aw := &Award{Wire: wire.MaxVersion, Auction: a.lot.ID, Boot: a.lot.Boot, Seq: a.seq.Next(), Job: a.lot.JobRecord}
	for _, p := range s.slots {
		slot := a.slots[p.Slot]
		aw.Slots = append(aw.Slots, AwardSlot{
			Slot: p.Slot, Epoch: slot.Epoch, Failures: slot.Failures, Record: slot.Record,
			Pin: slot.Pin, Reason: slot.Reason, ReasonCode: slot.ReasonCode,
			Won: explainWin(a.rows[p.row]), StopFirst: p.StopFirst, MayPreempt: p.Preemption != nil, After: p.after,
			IfSpare: a.reliesOnSpare(p.Placement), IfHeadroom: p.ifHeadroom,
		})
	}

	a.unsettled[aw.Seq] = s
	return Effect{To: s.to, Award: aw}
}

// explainWin says why a node gets a slot: "0.871 before vps1 0.693".
func explainWin(row api.SheetRow) string {
	if row.RunnerUp == "" {
		return row.Win() + ", the only available node"
	}
	return row.Win()
}

// settleSlot records a node's decision for one slot of an award. A refused slot is offered to others again, unless
// another node would not help.
func (a *Auction) settleSlot(p sentSlot, outcome Outcome, took time.Duration) {
	slot := a.slots[p.Slot]
	node := a.bidders[p.Node]
	row := &a.rows[p.row]
	row.TookMS = milliseconds(took)

	if outcome.Accepted {
		row.Outcome = "accepted"
		slot.place(p.Placement)
		return
	}

	refusal := outcome.Refusal
	if refusal == nil {
		refusal = refuseFor(time.Second, CodeStaleEpoch, "has a conflicting record of the task")
	}
	row.Outcome, row.Reason = "refused", refusal.Reason
	slot.refuse(p.Node, refusal)
	node.release(p.Placement)

	epochTaken := outcome.Epoch >= slot.Epoch
	switch {
	case epochTaken && (!outcome.Unserved || outcome.Epoch >= MaxEpoch-1 || slot.epochRaises == maxEpochRaises):
		slot.done = true // another node has it, or the epochs rise faster than this auction can follow
	case slices.Contains([]string{CodeStaleAward, CodeNotWanted, CodeRival, CodeMayHaveRun, CodeTooFewDisks}, refusal.Code):
		slot.done = true // another auction has the slot, or every other node would refuse as well
	case refusal.Code == CodeAfterStop, refusal.Code == CodePreparing:
		slot.done = true // this node will take it later, so no other one need fetch the image
	case epochTaken:
		slot.Epoch, slot.epochRaises = outcome.Epoch+1, slot.epochRaises+1
	case refusal.Code == CodeOverfills && a.reliesOnSpare(p.Placement) > 0:
		spare := min(outcome.Spare, a.lot.Call.Size-1) // so no later award to the node relies on it, and the auction ends
		node.spareLeft = &spare
	case refusal.Code == CodeOutbid && p.ifHeadroom > 0:
		a.noteOutbid(node, min(outcome.Headroom, p.ifHeadroom))
	default:
		slot.Barred = append(slot.Barred, p.Node)
	}

	if !isAboutSlot(refusal.Code) {
		node.withdrawn = refusal
	}
	a.reopen(slot)
}

// timedOut handles an award that got no response in time. Its slots go to other nodes, unless the task must not run twice: then the
// award is sent to the same node again.
func (a *Auction) timedOut(seq uint64, why string, now time.Time) []Effect {
	if !a.lot.StopFirst {
		a.giveUp(seq, why, now)
		return nil
	}

	s := a.unsettled[seq]
	delete(a.unsettled, seq)
	s.timeout = min(2*s.timeout, maxResend)
	return []Effect{a.send(s, now)}
}

// giveUp stops waiting for the response to an award. The node may have accepted it, so its
// slots are offered to others under a higher epoch, and the node is awarded nothing more.
func (a *Auction) giveUp(seq uint64, why string, now time.Time) {
	s := a.unsettled[seq]
	delete(a.unsettled, seq)

	refusal := refuseFor(time.Second, CodeNoAnswer, "no response to the award: %s", why)
	if b := a.bidders[s.to]; b.withdrawn == nil {
		b.withdrawn = refusal
	}

	for _, p := range s.slots {
		row, slot := &a.rows[p.row], a.slots[p.Slot]
		row.Outcome = "silent"
		row.Reason = why
		row.TookMS = milliseconds(now.Sub(s.at))

		slot.refuse(s.to, refusal)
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

// place notes that the slot goes where p says.
func (s *slotState) place(p Placement) {
	s.placed = &Placed{Slot: p.Slot, Epoch: s.Epoch, Node: p.Node, Score: p.Score, StopFirst: p.StopFirst, Preemption: p.Preemption}
}

// refuse notes why a node does not take the slot.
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
