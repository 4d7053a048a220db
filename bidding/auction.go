package bidding

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Timeouts of an auction.
const (
	// MaxDeadline is how long an auction waits for missing bids if the received bids do not cover all slots.
	MaxDeadline = time.Second
	// SlowBidDeadline replaces MaxDeadline if the auction cannot do without the missing bids. A bid for a job with volumes
	// queries the engine and the disk, which can take seconds on a busy host.
	SlowBidDeadline = 4 * time.Second
	// OverloadDeadline replaces MaxDeadline while most of a full shortlist has not answered.
	OverloadDeadline = 10 * time.Second
	// BidDeadline is how long an auction waits for missing bids if the received bids cover all slots. [Lot.Deadline] overrides it.
	BidDeadline = 250 * time.Millisecond
	// AwardTimeout is how long an auction waits for the response to an award while the node is alive.
	AwardTimeout = 20 * time.Second
	// AwardResend is how long an auction waits before resending the award of a task that must not run twice. The interval doubles up to
	// maxResend, so that a slow response can arrive before the next resend invalidates it.
	AwardResend = time.Second
	maxResend   = 8 * time.Second
)

// maxEpochRaises limits how often an auction retries a slot with a higher epoch because a bidder knew a later epoch.
const maxEpochRaises = 3

// Auction is one auction, as the auctioneer sees it. It is a state machine that does no I/O
// and reads no clock: tell it what happens, and send the messages that it returns. It is not
// safe for concurrent use.
type Auction struct {
	lot           Lot
	seq           *Sequence
	bidders       map[api.NodeID]*bidder
	bidderList    []*bidder // the bidders in the order of the lot
	slots         map[int]*slotState
	openSlots     []int                 // slots to be awarded, ascending
	pendingAwards map[uint64]*sentAward // awards without a response, by Award.Seq
	rows          []api.SheetRow        // for the auction record: a row for each slot of each award

	started       time.Time
	roundStarted  time.Time // when the latest round of calls for bids began
	biddingDue    time.Time // when to decide again whether to wait for missing bids
	biddingClosed time.Time // when bidding closed; zero while it is open
	ended         time.Time // when the auction ended; zero while it runs

	nearTie float64 // as in [Rules]; 0 until a node has answered with CodeOutbid
}

// bidder is a node that was asked for a bid.
type bidder struct {
	Candidate
	answered      bool
	late          bool // the bid arrived after bidding had closed
	bid           Bid
	latency       time.Duration // time from the call to the bid
	usedRegular   int           // how many of its scores for additional instances were awarded
	usedStopFirst map[int]bool  // slots of Bid.StopFirst that it was awarded
	exclusion     *api.Refusal  // why the node gets no more awards; nil while it is eligible

	usedPreemptions int // how many of Bid.Preemptions were awarded

	spareLeft    *api.Bytes // the spare memory reported with CodeOverfills (less than one task needs), or nil
	headroomLost float64    // the headroom lost since the bid, as reported with CodeOutbid
}

// slotState is the progress of one slot in an auction.
type slotState struct {
	LotSlot
	placed          *Placed // nil until a node has accepted it
	done            bool    // the slot is not offered again in this auction
	epochRaises     int     // how often a bidder knew a later epoch
	unansweredEpoch uint64  // the highest epoch that was awarded without a response
	refusals        []NodeRefusal
}

// sentAward is an award that has not been answered yet.
type sentAward struct {
	to        api.NodeID
	slots     []sentSlot
	firstSent time.Time     // when it was first sent
	due       time.Time     // when the auction stops waiting, or sends it again
	timeout   time.Duration // time from the latest sending until due
}

// sentSlot is one slot of a sentAward.
type sentSlot struct {
	Placement
	row             int     // its index in Auction.rows
	precedingAwards int     // as in [AwardSlot.PrecedingAwards]
	minHeadroom     float64 // as in [AwardSlot.MinHeadroom]
}

// NewAuction returns an auction for the tasks and nodes listed in the lot. seq numbers the messages that assign tasks to
// nodes. Call Start to begin.
func NewAuction(lot Lot, seq *Sequence) *Auction {
	if lot.Deadline <= 0 {
		lot.Deadline = BidDeadline
	}
	lot.Deadline = min(lot.Deadline, SlowBidDeadline)

	a := &Auction{
		lot:           lot,
		seq:           seq,
		bidders:       map[api.NodeID]*bidder{},
		slots:         map[int]*slotState{},
		pendingAwards: map[uint64]*sentAward{},
	}
	for _, candidate := range lot.Candidates {
		a.addBidder(candidate)
	}
	for _, slot := range lot.Slots {
		a.addSlot(slot)
	}
	slices.Sort(a.openSlots)

	// Complete the call for bids.
	a.lot.Call.Wire = wire.MaxVersion
	a.lot.Call.Auction = lot.ID
	a.lot.Call.Dry = lot.Dry
	a.lot.Call.Slots = slices.Clone(a.openSlots)
	return a
}

// addSlot adds an open slot to the auction, unless the auction already has it.
func (a *Auction) addSlot(slot LotSlot) {
	if a.slots[slot.Slot] != nil {
		return
	}

	slot.Barred = slices.Clone(slot.Barred) // the auction appends to this list
	a.slots[slot.Slot] = &slotState{LotSlot: slot}
	a.openSlots = append(a.openSlots, slot.Slot)
}

// addBidder adds the candidate to the bidders, unless it is already among them.
func (a *Auction) addBidder(candidate Candidate) {
	if a.bidders[candidate.ID] != nil {
		return
	}

	node := &bidder{Candidate: candidate, usedStopFirst: map[int]bool{}}
	a.bidders[candidate.ID] = node
	a.bidderList = append(a.bidderList, node)
}

// askMore invites fallback nodes to bid if some tasks still have no node. It returns the requests to send.
func (a *Auction) askMore(now time.Time) []Effect {
	fallbacks := a.lot.Fallbacks
	if len(a.openSlots) == 0 || len(fallbacks) == 0 {
		return nil
	}

	// Each round at most doubles the number of bidders.
	newBidders := firstN(fallbacks, len(a.bidderList))
	a.lot.Fallbacks = fallbacks[len(newBidders):]
	a.openBidding(now)

	var effects []Effect
	for _, candidate := range newBidders {
		a.addBidder(candidate)
		effects = append(effects, a.callTo(candidate.ID))
	}
	return effects
}

// openBidding starts a round of bidding.
func (a *Auction) openBidding(now time.Time) {
	a.roundStarted = now
	a.biddingDue = now.Add(a.lot.Deadline)
	a.biddingClosed = time.Time{}
}

// Start begins the auction and returns the calls for bids to send.
func (a *Auction) Start(now time.Time) []Effect {
	a.started = now
	a.openBidding(now)
	a.dropOversized()

	var effects []Effect
	if len(a.openSlots) > 0 {
		for _, node := range a.bidderList {
			effects = append(effects, a.callTo(node.ID))
		}
	}
	return append(effects, a.advance(now)...)
}

// Bid records a node's bid, or the error if the call failed, and returns the messages to send next. A bid that arrives after bidding
// has closed is still used for slots that need another node.
func (a *Auction) Bid(node api.NodeID, bid Bid, callErr error, now time.Time) []Effect {
	if a.Done() {
		return nil
	}
	sender := a.bidders[node]
	if sender == nil || sender.answered {
		return nil
	}

	sender.answered = true
	sender.late = !a.isBiddingOpen()
	sender.latency = now.Sub(a.roundStarted)

	if refusal := a.whyBidUnusable(bid, callErr); refusal != nil {
		sender.exclusion = refusal
	} else {
		sender.bid = bid
		a.dropAssignedSlots(node, bid.Taken)
	}
	return a.advance(now)
}

// whyBidUnusable returns a refusal if the call for the bid failed, or if the bid is incompatible or invalid.
func (a *Auction) whyBidUnusable(bid Bid, callErr error) *api.Refusal {
	if callErr != nil {
		return refuseTemporarily(time.Second, CodeNoAnswer, "no bid: %v", callErr)
	}

	if incompatible := CheckWire(bid.Wire); incompatible != nil {
		// Prefer the bidder's own explanation.
		if bid.Refusal != nil {
			return bid.Refusal
		}
		return incompatible
	}

	if err := a.checkBid(bid); err != nil {
		return refuse(CodeMalformed, RetryNever, "invalid bid: %v", err)
	}
	return nil
}

// dropAssignedSlots stops placing the tasks that, according to a bidder, already have a node. assignedEpochs holds the
// attempt number of each such task. A report of an earlier attempt than this auction's is ignored.
func (a *Auction) dropAssignedSlots(reporter api.NodeID, assignedEpochs map[int]uint64) {
	for _, index := range a.openSlots {
		epoch, assigned := assignedEpochs[index]
		if !assigned {
			continue
		}

		slot := a.slots[index]
		if epoch >= slot.Epoch {
			const format = "the task is already assigned to another node (attempt %d)"
			slot.addRefusal(reporter, refuseTemporarily(time.Second, CodeStaleEpoch, format, epoch))
			slot.done = true
		}
	}
	a.removeDoneSlots()
}

// removeDoneSlots removes the slots that are marked as done from the open slots.
func (a *Auction) removeDoneSlots() {
	a.openSlots = slices.DeleteFunc(a.openSlots, func(slot int) bool { return a.slots[slot].done })
}

// HandleOutcomes records which of the tasks in message seq a node has accepted or refused. It returns the messages to send next.
func (a *Auction) HandleOutcomes(node api.NodeID, seq uint64, outcomes []Outcome, now time.Time) []Effect {
	// Only the latest message of a resent award is pending, because the node may have decided differently each time.
	award := a.pendingAwards[seq]
	if award == nil || award.to != node {
		return nil
	}

	omitted := a.settleSlots(award, outcomes, now)
	if len(omitted) == 0 {
		delete(a.pendingAwards, seq)
		return a.advance(now)
	}

	// The omitted slots count as unanswered.
	award.slots = omitted
	if !a.resendsAwards() {
		a.giveUp(seq, "the response omits the task", now)
	}
	return a.advance(now)
}

// HandleLostAward records that an award or its response was lost, and returns the messages to send next. The node may still have received
// and accepted the award.
func (a *Auction) HandleLostAward(node api.NodeID, seq uint64, err error, now time.Time) []Effect {
	// An award tells the winning node to start tasks. Ignore one that is no longer pending for this node.
	award := a.pendingAwards[seq]
	if award == nil || award.to != node {
		return nil
	}
	if a.resendsAwards() {
		return nil // Tick resends the award when it is due
	}

	a.giveUp(seq, err.Error(), now)
	return a.advance(now)
}

// HandleNodeDown excludes a dead node from the auction, and returns the messages to send next. Tasks that the node has won but
// not confirmed are offered to other nodes, unless the job must not risk running them twice ([Lot.Frozen]).
func (a *Auction) HandleNodeDown(node api.NodeID, now time.Time) []Effect {
	dead := a.bidders[node]
	if dead == nil || a.Done() {
		return nil
	}

	// Stop waiting for the node's bid.
	if !dead.answered {
		dead.answered = true
		dead.latency = now.Sub(a.started)
	}
	dead.exclusion = refuseTemporarily(time.Second, CodeNoAnswer, "node is down")

	for _, seq := range a.pendingSeqs() {
		if a.pendingAwards[seq].to == node {
			a.giveUp(seq, "node is down", now)
		}
	}
	return a.advance(now)
}

// Tick handles expired deadlines and returns the messages to send. Call it no later than the time that Next returns.
func (a *Auction) Tick(now time.Time) []Effect {
	var effects []Effect
	for _, seq := range a.pendingSeqs() {
		award := a.pendingAwards[seq]
		if now.Before(award.due) {
			continue
		}

		if a.resendsAwards() {
			effects = append(effects, a.resend(seq, now))
		} else {
			waited := now.Sub(award.firstSent).Round(time.Millisecond)
			a.giveUp(seq, "timed out after "+waited.String(), now)
		}
	}
	return append(effects, a.advance(now)...)
}

// Cancel ends the auction early. Awards that are still unanswered are listed in [Result.Unanswered].
func (a *Auction) Cancel(now time.Time) {
	if a.Done() {
		return
	}

	for _, seq := range a.pendingSeqs() {
		a.giveUp(seq, "the auction was cancelled", now)
	}
	for _, slot := range a.openSlots {
		a.slots[slot].addRefusal(byAuctioneer, refuseTemporarily(time.Second, CodeCancelled, "the auction was cancelled"))
	}
	a.ended = now
}

// Next returns the auction's next deadline, at which Tick has to be called. It is zero once the auction is done.
func (a *Auction) Next() time.Time {
	if a.Done() {
		return time.Time{}
	}

	if a.isBiddingOpen() {
		return a.biddingDue
	}

	var earliest time.Time
	for _, award := range a.pendingAwards {
		if earliest.IsZero() || award.due.Before(earliest) {
			earliest = award.due
		}
	}
	return earliest
}

// Done reports whether every slot is placed or given up.
func (a *Auction) Done() bool { return !a.ended.IsZero() }

// Waiting returns the nodes whose bid or response to an award is still outstanding, in the order of the lot.
func (a *Auction) Waiting() []api.NodeID {
	var ids []api.NodeID
	for _, node := range a.bidderList {
		awaitsBid := a.isBiddingOpen() && !node.answered
		if awaitsBid || a.hasPendingAward(node.ID) {
			ids = append(ids, node.ID)
		}
	}
	return ids
}

// hasPendingAward reports whether an award to the node is still unanswered.
func (a *Auction) hasPendingAward(node api.NodeID) bool {
	for _, award := range a.pendingAwards {
		if award.to == node {
			return true
		}
	}
	return false
}

// pendingSeqs returns the sequence numbers of the unanswered awards, in ascending order.
func (a *Auction) pendingSeqs() []uint64 { return slices.Sorted(maps.Keys(a.pendingAwards)) }

// isBiddingOpen reports whether the current round is still collecting bids.
func (a *Auction) isBiddingOpen() bool { return a.biddingClosed.IsZero() }

// resendsAwards reports whether an unanswered award is resent to the same node instead of going to another one. This
// applies to tasks that must not run twice, because the node may have accepted the award.
func (a *Auction) resendsAwards() bool { return a.lot.StopFirst }
