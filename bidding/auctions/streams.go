package auctions

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// The libp2p protocols of auctions. The auctioneer sends a request, and the bidder one response. A stream may be
// used for several calls for bids, one after the other.
const (
	BidProtocol   protocol.ID = "/orch/bid/1"
	AwardProtocol protocol.ID = "/orch/award/1"
)

const (
	// serveTimeout bounds the time for one request, including the sending of the response.
	serveTimeout = awardTimeout
	// maxServed bounds the requests served at once, and maxServedPerPeer those of one peer,
	// so that no peer can block the others. Streams beyond that are reset.
	maxServed        = 512
	maxServedPerPeer = 64
)

// frameLimits allow one JSON element for each slot that a job can have.
var frameLimits = wire.Limits{Bytes: wire.MaxFrame, Elements: 1 << 17}

// exchange sends a request to a node through the given function, and returns the validated response.
func exchange[Request, Response bidding.Message](
	ctx context.Context, send func(context.Context, peer.ID, any, any) error, to api.NodeID, request Request,
) (Response, error) {
	var response Response
	id, err := peer.Decode(string(to))
	if err != nil {
		return response, fmt.Errorf("invalid node id %.80q: %w", string(to), err)
	}

	if err := send(ctx, id, request, &response); err != nil {
		return response, err
	}
	return response, bidding.Check(response)
}

// Serve registers the handlers for other nodes' calls and awards on the host. The caller must close the returned server.
func Serve(h host.Host, handlers Handlers, log logrus.FieldLogger) *p2p.Server {
	server := p2p.NewServer(h, log)
	sharedLimit := p2p.NewStreamLimit(maxServed, maxServedPerPeer)

	server.Handle(BidProtocol, p2p.Handler{
		Streams: sharedLimit,
		Limits:  frameLimits,
		Timeout: serveTimeout,
		Serve:   respondWith(handlers.handleCall),
	})
	server.Handle(AwardProtocol, p2p.Handler{
		Streams: sharedLimit,
		Limits:  frameLimits,
		Timeout: serveTimeout,
		Serve:   respondWith(handlers.handleAward),
	})
	return server
}

// respondWith returns a stream handler that validates each request, passes it to the given function, and sends back the result. The
// handler runs until the stream is closed or an error occurs.
func respondWith[Request, Response bidding.Message](
	handle func(ctx context.Context, from api.NodeID, request Request) Response,
) func(context.Context, *p2p.Stream) error {
	return func(ctx context.Context, stream *p2p.Stream) error {
		from := api.NodeID(stream.Conn().RemotePeer().String())
		for {
			var request Request
			err := stream.Receive(&request)
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return err
			}
			if err := bidding.Check(request); err != nil {
				return err
			}

			response := handle(ctx, from, request)
			if err := stream.Send(response); err != nil {
				return err
			}
		}
	}
}

// Handlers are the functions that respond to auctions on behalf of this node. They are called concurrently, and only with valid
// messages of a supported protocol version. The sender's ID comes from the authenticated stream, so it cannot be forged.
type Handlers struct {
	Bid   func(ctx context.Context, from api.NodeID, call bidding.Call) bidding.Bid
	Award func(ctx context.Context, from api.NodeID, award bidding.Award) bidding.Answer
}

// handleCall answers in the protocol version of the call, or refuses a version that this
// node does not support.
func (h Handlers) handleCall(ctx context.Context, from api.NodeID, call bidding.Call) bidding.Bid {
	if refusal := bidding.CheckWire(call.Wire); refusal != nil {
		return bidding.Bid{Wire: wire.MaxVersion, Scores: []float64{}, Terms: []api.Term{}, StopFirst: []int{}, Refusal: refusal}
	}
	bid := h.Bid(ctx, from, call)
	bid.Wire = call.Wire
	return bid
}

// handleAward serves another node's request to run tasks here. It responds in the protocol version of the request, or
// refuses all tasks if that version is unsupported.
func (h Handlers) handleAward(ctx context.Context, from api.NodeID, award bidding.Award) bidding.Answer {
	if refusal := bidding.CheckWire(award.Wire); refusal != nil {
		refused := []bidding.AnswerSlot{}
		for _, slot := range award.Slots {
			refused = append(refused, bidding.AnswerSlot{Slot: slot.Slot, Refusal: refusal})
		}
		return bidding.Answer{Wire: wire.MaxVersion, Slots: refused}
	}

	answer := h.Award(ctx, from, award)
	answer.Wire = award.Wire
	return answer
}
