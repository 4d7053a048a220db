package bidding

import (
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Lot is the input of an auction: the slots of one job that are on offer, and everything that the auctioneer knows about them.
type Lot struct {
	ID             string
	Call           Call
	JobRecord      []byte
	CountRecord    []byte // see [Award]
	Slots          []LotSlot
	Candidates     []Candidate    // the nodes to ask
	NotAsked       []api.NotAsked // the other nodes, for the auction record
	Fallbacks      []Candidate    // nodes of NotAsked to ask in later rounds if the candidates do not take all slots
	NodeCount      int            // how many nodes there are in all
	NodeStarting   bool           // a node cannot be asked yet, because it is starting
	DriverMissing  bool           // no node can be asked, because none has the job's driver
	DriverUnseen   bool           // no node has reported the job's driver, though one that is down may have it by now
	Reason         string         // why the slots are to be placed, for display
	Auctioneer     api.NodeID
	AuctioneerName string
	Boot           string        // the auctioneer's boot ID
	StopFirst      bool          // two instances of a slot must not run at once; see [api.Job.StopFirst]
	Frozen         bool          // after an award without a response nobody else gets the slot
	Deadline       time.Duration // how long to wait for bids; defaults to [BidDeadline], capped at [SlowBidDeadline]
	Seed           uint64        // breaks ties between equal scores
	Dry            bool          // award nothing, and report as placed what would have been awarded

	Assumed map[api.NodeID]*Assumption // for a dry auction: the results of earlier ones
}

// LotSlot is one slot of a Lot.
type LotSlot struct {
	Slot       int
	Epoch      uint64 // the epoch to award; higher than the record's epoch and any unanswered award
	Failures   int    // failed attempts in a row before this one
	Record     []byte // the slot's encoded record as the auctioneer knows it; nil if there is none
	Pin        []byte // the slot's encoded pin, as in [AwardSlot]
	Reason     string
	ReasonCode string       // as in [AwardSlot]
	HostDown   api.NodeID   // as in [AwardSlot]
	Move       MovePurpose  // likewise
	Barred     []api.NodeID // nodes that must not get the slot now
	MayPreempt bool         // tasks of a lower priority may be stopped for it
	KeepsOld   bool         // offers that stop the slot's old instance first are ignored

	Data *DataRestriction // nil unless a search has found data for the slot
}

// Outcome is the result of awarding one slot, as shown by the records in the response.
type Outcome struct {
	Slot     int
	Accepted bool         // the slot's record has the awarded epoch, and the node as its owner
	Refusal  *api.Refusal // why it was not accepted
	Epoch    uint64       // the current epoch of the slot's record; 0 if there is no record
	// Unserved reports that no task runs under Epoch. It matters only if Epoch is at least the awarded epoch. If it is true, the
	// auction retries with a higher epoch. Otherwise another node has the slot, and the auction drops it.
	Unserved bool
	Spare    api.Bytes // as in [AnswerSlot]
	Headroom float64   // as in [AnswerSlot]
}

// Effect is a message for the caller to send: either Call or Award is set. Both are shared and
// must not be changed.
type Effect struct {
	To    api.NodeID
	Call  *Call
	Award *Award
}

// Sequence numbers the awards that a node sends. All auctions in one boot of the agent share one Sequence. It is
// safe for concurrent use.
type Sequence struct{ n atomic.Uint64 }

// Next returns a number greater than all before it.
func (s *Sequence) Next() uint64 { return s.n.Add(1) }
