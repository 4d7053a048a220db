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
	lot       Lot
	seq       *Sequence
	bidders   map[api.NodeID]*bidder
	order     []*bidder // the bidders in the order of the lot
	slots     map[int]*slotState
	open      []int                 // slots to be awarded, ascending
	unsettled map[uint64]*sentAward // awards without a response, by Award.Seq
	rows      []api.SheetRow        // for the auction record: a row for each slot of each award

	started       time.Time
	called        time.Time // when the latest round of calls for bids began
	biddingClosed time.Time // when bidding closed; zero while it is open
	ended         time.Time // when the auction ended; zero while it runs
	extended      bool      // the lot's deadline has passed, but the bids do not cover all slots yet

	nearTie float64 // as in [Rules]; 0 until a node has answered with CodeOutbid
}

// bidder is a node that was asked for a bid.
type bidder struct {
	Candidate
	answered      bool
	late          bool // the bid arrived after bidding had closed
	bid           Bid
	took          time.Duration // time from the call to the bid
	usedBeside    int           // how many of its scores for additional instances were awarded
	usedStopFirst map[int]bool  // slots of Bid.StopFirst that it was awarded
	withdrawn     *api.Refusal  // why the node gets no more awards; nil while it is eligible

	usedPreemptions int // how many of Bid.Preemptions were awarded

	spareLeft    *api.Bytes // the spare memory reported with CodeOverfills (less than one task needs), or nil
	headroomLost float64    // the headroom lost since the bid, as reported with CodeOutbid
}

// slotState is the progress of one slot in an auction.
type slotState struct {
	LotSlot
	placed      *Placed // nil until a node has accepted it
	done        bool    // the slot is not offered again in this auction
	epochRaises int     // how often a bidder knew a later epoch
	unanswered  uint64  // the highest epoch that was awarded without a response
	refusals    []NodeRefusal
}

// sentAward is an award that has not been answered yet.
type sentAward struct {
	to      api.NodeID
	slots   []sentSlot
	at      time.Time     // when it was first sent
	due     time.Time     // when the auction stops waiting, or sends it again
	timeout time.Duration // time from the latest sending until due
}

// sentSlot is one slot of a sentAward.
type sentSlot struct {
	Placement
	row        int     // its index in Auction.rows
	after      int     // as in [AwardSlot]
	ifHeadroom float64 // as in [AwardSlot]
}

// NewAuction returns an auction for the lot, which takes its award numbers from the given sequence. Call Start to begin it.
func NewAuction(lot Lot, seq *Sequence) *Auction {
	if lot.Deadline <= 0 {
		lot.Deadline = BidDeadline
	}
	lot.Deadline = min(lot.Deadline, MaxDeadline)

	lot.Call.Wire = wire.MaxVersion
	lot.Call.Auction = lot.ID
	lot.Call.Dry = lot.Dry
	lot.Call.Slots = nil

	a := &Auction{lot: lot, seq: seq, bidders: map[api.NodeID]*bidder{}, slots: map[int]*slotState{}, unsettled: map[uint64]*sentAward{}}
	for _, s := range lot.Slots {
		if a.slots[s.Slot] == nil {
			s.Barred = slices.Clone(s.Barred)
			a.slots[s.Slot] = &slotState{LotSlot: s}
			a.open = append(a.open, s.Slot)
		}
	}
	slices.Sort(a.open)
	a.lot.Call.Slots = slices.Clone(a.open)

	for _, c := range lot.Candidates {
		a.admit(c)
	}
	return a
}

// admit adds the candidate to the bidders, unless it is already among them.
func (a *Auction) admit(c Candidate) {
	if a.bidders[c.ID] == nil {
		b := &bidder{Candidate: c, usedStopFirst: map[int]bool{}}
		a.bidders[c.ID], a.order = b, append(a.order, b)
	}
}

// askMore starts another round of bidding if slots are still open, and returns the calls to send. Each round at most doubles the number
// of bidders, using nodes from [Lot.More].
func (a *Auction) askMore(now time.Time) []Effect {
	if len(a.open) == 0 || len(a.lot.More) == 0 {
		return nil
	}

	next := a.lot.More[:min(len(a.order), len(a.lot.More))]
	a.lot.More = a.lot.More[len(next):]
	a.called = now
	a.biddingClosed = time.Time{}
	a.extended = false

	var effects []Effect
	for _, c := range next {
		a.admit(c)
		effects = append(effects, Effect{To: c.ID, Call: &a.lot.Call})
	}
	return effects
}

// Start begins the auction and returns the calls for bids to send.
func (a *Auction) Start(now time.Time) []Effect {
	a.started, a.called = now, now
	a.dropOversized()

	var effects []Effect
	if len(a.open) > 0 {
		for _, b := range a.order {
			effects = append(effects, Effect{To: b.ID, Call: &a.lot.Call})
		}
	}
	return append(effects, a.advance(now)...)
}

// Bid records a node's bid, or the error if the call failed, and returns the messages to send next. A bid that arrives after bidding
// has closed is still used for slots that need another node.
func (a *Auction) Bid(node api.NodeID, bid Bid, err error, now time.Time) []Effect {
	b := a.bidders[node]
	if b == nil || b.answered || a.Done() {
		return nil
	}

	b.answered = true
	b.late = !a.biddingClosed.IsZero()
	b.took = now.Sub(a.called)

	switch {
	case err != nil:
		b.withdrawn = refuseFor(time.Second, CodeNoAnswer, "no bid: %v", err)
	case CheckWire(bid.Wire) != nil:
		// The protocol versions are incompatible. Prefer the bidder's own explanation.
		b.withdrawn = bid.Refusal
		if b.withdrawn == nil {
			b.withdrawn = CheckWire(bid.Wire)
		}
	default:
		if err := a.checkBid(bid); err != nil {
			b.withdrawn = refuse(CodeMalformed, RetryNever, "invalid bid: %v", err)
			break
		}
		b.bid = bid
		a.dropTaken(node, bid.Taken)
	}
	return a.advance(now)
}

// dropTaken removes slots from the auction that a bidder reports as already assigned, under an epoch that the auctioneer had not seen.
// The map holds the bidder's epoch for each assigned slot.
func (a *Auction) dropTaken(reporter api.NodeID, taken map[int]uint64) {
	a.open = slices.DeleteFunc(a.open, func(slot int) bool {
		state := a.slots[slot]
		if epoch, ok := taken[slot]; ok && epoch >= state.Epoch {
			state.refuse(reporter, refuseFor(time.Second, CodeStaleEpoch, "the task is already assigned to another node (epoch %d)", epoch))
			state.done = true
		}
		return state.done
	})
}

// Settled records a node's response to the award with the given sequence number, and returns the messages to send next. If the award
// was resent, only the response to the latest message counts, because the node may have decided differently each time.
func (a *Auction) Settled(node api.NodeID, seq uint64, outcomes []Outcome, now time.Time) []Effect {
	award := a.unsettled[seq]
	if award == nil || award.to != node {
		return nil
	}

	bySlot := make(map[int]Outcome, len(outcomes))
	for _, o := range outcomes {
		bySlot[o.Slot] = o
	}

	var omitted []sentSlot
	for _, sent := range award.slots {
		if o, ok := bySlot[sent.Slot]; ok {
			a.settleSlot(sent, o, now.Sub(award.at))
		} else {
			omitted = append(omitted, sent)
		}
	}

	award.slots = omitted
	if len(omitted) == 0 {
		delete(a.unsettled, seq)
	} else if !a.lot.StopFirst { // if the task must not run twice, Tick resends the award instead
		a.giveUp(seq, "the response omits the task", now)
	}
	return a.advance(now)
}

// Unanswered records that an award or its response was lost, and returns the messages to send next. The node may still have received
// and accepted the award.
func (a *Auction) Unanswered(node api.NodeID, seq uint64, err error, now time.Time) []Effect {
	award := a.unsettled[seq]
	if award == nil || award.to != node || a.lot.StopFirst {
		return nil // if the task must not run twice, Tick resends the award
	}
	a.giveUp(seq, err.Error(), now)
	return a.advance(now)
}

// NotAlive records that a node is dead, and returns the messages to send next. The node gets no more awards. The slots of its
// unanswered awards are offered to other nodes under a higher epoch, unless the lot is frozen.
func (a *Auction) NotAlive(node api.NodeID, now time.Time) []Effect {
	b := a.bidders[node]
	if b == nil || a.Done() {
		return nil
	}

	if !b.answered {
		b.answered, b.took = true, now.Sub(a.started)
	}
	b.withdrawn = refuseFor(time.Second, CodeNoAnswer, "node is down")

	for _, seq := range slices.Sorted(maps.Keys(a.unsettled)) {
		if a.unsettled[seq].to == node {
			a.giveUp(seq, "node is down", now)
		}
	}
	return a.advance(now)
}

// Tick handles expired deadlines and returns the messages to send. Call it no later than the time that Next returns.
func (a *Auction) Tick(now time.Time) []Effect {
	var effects []Effect
	for _, seq := range slices.Sorted(maps.Keys(a.unsettled)) {
		if s := a.unsettled[seq]; !now.Before(s.due) {
			effects = append(effects, a.timedOut(seq, "timed out after "+now.Sub(s.at).Round(time.Millisecond).String(), now)...)
		}
	}
	return append(effects, a.advance(now)...)
}

// Cancel ends the auction early. Awards that are still unanswered are listed in [Result.Unanswered].
func (a *Auction) Cancel(now time.Time) {
	if a.Done() {
		return
	}
	for _, seq := range slices.Sorted(maps.Keys(a.unsettled)) {
		a.giveUp(seq, "the auction was cancelled", now)
	}
	for _, slot := range a.open {
		a.slots[slot].refuse("", refuseFor(time.Second, CodeCancelled, "the auction was cancelled"))
	}
	a.ended = now
}

// Next returns the auction's next deadline, at which Tick has to be called. It is zero once the auction is done.
func (a *Auction) Next() time.Time {
	switch {
	case a.Done():
		return time.Time{}
	case a.biddingClosed.IsZero():
		if a.extended {
			return a.called.Add(a.lastDeadline())
		}
		return a.called.Add(a.lot.Deadline)
	}

	var next time.Time
	for _, s := range a.unsettled {
		if next.IsZero() || s.due.Before(next) {
			next = s.due
		}
	}
	return next
}

// Done reports whether every slot is placed or given up.
func (a *Auction) Done() bool { return !a.ended.IsZero() }

// Waiting returns the nodes that still owe a bid or a response to an award, in the order of the lot.
func (a *Auction) Waiting() []api.NodeID {
	var ids []api.NodeID
	for _, b := range a.order {
		waits := a.biddingClosed.IsZero() && !b.answered
		for _, s := range a.unsettled {
			waits = waits || s.to == b.ID
		}
		if waits {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
