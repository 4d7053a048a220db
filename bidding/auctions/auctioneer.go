// Package auctions runs a node's auctions, and serves the requests of other nodes' auctions. It sends the messages
// over libp2p streams; package bidding makes the decisions.
package auctions

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
)

const (
	// callTimeout limits one call for a bid. It outlasts the bidding period, because a late bid is still useful for a slot that another
	// node refuses.
	callTimeout = bidding.OverloadDeadline + 2*time.Second
	// awardTimeout limits the RPC of one award. It is longer than bidding.AwardTimeout, so that the auction
	// decides when to give up, and not the stream.
	awardTimeout = bidding.AwardTimeout + 5*time.Second
	// aliveInterval is how often the auctioneer checks that the nodes it waits for are alive.
	aliveInterval = 200 * time.Millisecond
)

// Config is what an Auctioneer needs. Its functions are called concurrently.
type Config struct {
	Host  host.Host
	Self  api.NodeID
	Boot  string // random ID of this run of the agent
	Name  string
	Local Handlers // this node as a bidder, which is asked without a stream
	// Settle merges the records in a response, and returns the outcome for each slot of the award.
	Settle func(ctx context.Context, from api.NodeID, award bidding.Award, answer bidding.Answer) []bidding.Outcome
	// BeforeSend is an optional hook that runs just before an award is sent, and returns the award to send instead. If it returns a
	// refusal, nothing is sent and the refusal is treated as the response. Its running time counts toward the award's timeout.
	BeforeSend func(ctx context.Context, to api.NodeID, award bidding.Award) (bidding.Award, *api.Refusal)
	// Alive reports whether a node is alive and can answer. The auction stops waiting for a node
	// that is not.
	Alive func(api.NodeID) bool
	// VersionsOf returns the protocol versions of a node. nil means that all nodes speak those of this
	// build.
	VersionsOf func(api.NodeID) wire.Versions
	Log        logrus.FieldLogger
}

// Auctioneer holds the auctions of a node. It is safe for concurrent use.
type Auctioneer struct {
	cfg     Config
	calls   *p2p.Client
	seq     bidding.Sequence
	records *bidding.AuctionRecords
}

// New returns an auctioneer that has held no auction yet.
func New(cfg Config) *Auctioneer {
	return &Auctioneer{cfg: cfg, calls: p2p.NewClient(cfg.Host, BidProtocol, frameLimits), records: bidding.NewAuctionRecords()}
}

// Records returns the records of the latest auctions.
func (a *Auctioneer) Records() *bidding.AuctionRecords { return a.records }

// Hold runs one auction, and returns its result and its record. It blocks until every slot is placed or given up, or until the context
// is canceled. This can take a long time if a node is slow to respond to an award. No goroutine of the auction outlives the call.
func (a *Auctioneer) Hold(ctx context.Context, lot bidding.Lot) (bidding.Result, api.Sheet) {
	lot.Auctioneer = a.cfg.Self
	lot.AuctioneerName = a.cfg.Name
	lot.Boot = a.cfg.Boot

	auction := bidding.NewAuction(lot, &a.seq)
	a.run(ctx, auction)

	result := auction.Result()
	record := auction.Record(time.Now())
	if !lot.Dry {
		a.records.Add(record)
	}

	a.cfg.Log.WithFields(logrus.Fields{
		"auction": lot.ID,
		"job":     lot.Call.Job.Name,
		"slots":   len(lot.Slots),
		"asked":   len(record.Bids),
		"placed":  len(result.Placed),
		"left":    len(result.Unplaced),
		"ms":      record.TotalMS,
	}).Debug("auction held")
	return result, record
}

// An event applies the result of one RPC to an auction, and returns the messages that the auction wants sent.
type event func(auction *bidding.Auction, now time.Time) []bidding.Effect

// run drives the auction's state machine until it is done. It passes responses, timeouts and node failures to the auction,
// and sends the messages that the auction returns.
func (a *Auctioneer) run(ctx context.Context, auction *bidding.Auction) {
	// On return, cancel the outstanding requests and then wait for their goroutines.
	sender := &asyncSender{auctioneer: a, responses: make(chan event)}
	defer sender.running.Wait()
	sendCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(errEnded)

	sender.send(sendCtx, auction.Start(time.Now()))
	timer := time.NewTimer(0)
	defer timer.Stop()

	for !auction.Done() {
		untilDeadline := max(0, time.Until(auction.Next()))
		timer.Reset(min(aliveInterval, untilDeadline))

		select {
		case <-ctx.Done():
			auction.Cancel(time.Now())
		case applyResponse := <-sender.responses:
			sender.send(sendCtx, applyResponse(auction, time.Now()))
		case <-timer.C:
			a.reportDeadNodes(sendCtx, auction, sender)
			sender.send(sendCtx, auction.Tick(time.Now()))
		}
	}
}

// reportDeadNodes tells the auction which of the nodes that it waits for are dead, and sends the resulting messages.
func (a *Auctioneer) reportDeadNodes(ctx context.Context, auction *bidding.Auction, sender *asyncSender) {
	for _, node := range auction.Waiting() {
		if node == a.cfg.Self || a.cfg.Alive(node) {
			continue
		}
		sender.send(ctx, auction.HandleNodeDown(node, time.Now()))
	}
}

// asyncSender sends the messages of one auction concurrently.
type asyncSender struct {
	auctioneer *Auctioneer
	responses  chan event
	running    sync.WaitGroup
}

// send sends each message in its own goroutine, and delivers the result to s.responses unless ctx is done.
func (s *asyncSender) send(ctx context.Context, messages []bidding.Effect) {
	for _, message := range messages {
		s.running.Go(func() {
			response := s.auctioneer.send(ctx, message)
			select {
			case s.responses <- response:
			case <-ctx.Done():
			}
		})
	}
}

var errEnded = fmt.Errorf("the auction has ended: %w", context.Canceled)

// send sends one message, waits for the response, and returns it as an event.
func (a *Auctioneer) send(ctx context.Context, e bidding.Effect) event {
	if e.Call != nil {
		bid, err := a.call(ctx, e.To, *e.Call)
		return func(auction *bidding.Auction, now time.Time) []bidding.Effect {
			return auction.Bid(e.To, bid, err, now)
		}
	}

	seq := e.Award.Seq
	outcomes, err := a.award(ctx, e.To, *e.Award)
	if err != nil {
		return func(auction *bidding.Auction, now time.Time) []bidding.Effect {
			return auction.HandleLostAward(e.To, seq, err, now)
		}
	}
	return func(auction *bidding.Auction, now time.Time) []bidding.Effect {
		return auction.HandleOutcomes(e.To, seq, outcomes, now)
	}
}

// call requests a bid from a node. The local node is called directly, without a stream.
func (a *Auctioneer) call(ctx context.Context, to api.NodeID, call bidding.Call) (bidding.Bid, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	call.Wire = a.wireFor(to)
	if to == a.cfg.Self {
		return a.cfg.Local.handleCall(ctx, to, call), nil
	}
	return exchange[bidding.Call, bidding.Bid](ctx, a.calls.Request, to, call)
}

// award asks a node to run the tasks that it won, and returns whether it accepted each. The records in the response are
// merged into this node's cluster state.
func (a *Auctioneer) award(ctx context.Context, to api.NodeID, award bidding.Award) ([]bidding.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, awardTimeout)
	defer cancel()

	if a.cfg.BeforeSend != nil {
		var refusal *api.Refusal
		award, refusal = a.cfg.BeforeSend(ctx, to, award)
		if refusal != nil {
			return award.Refused(refusal), nil
		}
	}

	award.Wire = a.wireFor(to)
	answer, err := a.deliverAward(ctx, to, award)
	if err != nil {
		return nil, err
	}
	if err := answer.CheckMatches(award); err != nil {
		return nil, err
	}
	return a.cfg.Settle(ctx, to, award, answer), nil
}

// deliverAward passes an award to a node and returns its response. The local node is called directly, without a stream.
func (a *Auctioneer) deliverAward(ctx context.Context, to api.NodeID, award bidding.Award) (bidding.Answer, error) {
	if to == a.cfg.Self {
		return a.cfg.Local.handleAward(ctx, to, award), nil
	}
	return exchange[bidding.Award, bidding.Answer](ctx, a.sendAward, to, award)
}

// sendAward sends an award on a new stream. Streams are not reused here, because the bidder limits their lifetime and one award may
// need all of that time.
func (a *Auctioneer) sendAward(ctx context.Context, to peer.ID, award, answer any) error {
	return p2p.Request(ctx, a.cfg.Host, to, AwardProtocol, frameLimits, award, answer)
}

// wireFor returns the newest protocol version that both this node and the recipient support.
func (a *Auctioneer) wireFor(recipient api.NodeID) int {
	if recipient == a.cfg.Self || a.cfg.VersionsOf == nil {
		return wire.MaxVersion
	}
	return wire.SupportedVersions().NewestCommon(a.cfg.VersionsOf(recipient))
}
