package rpc

import (
	"context"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Nodes ask each other questions for their own work, and on behalf of users. Each kind has its own
// protocols, with their own limits of streams. So there are always streams left for the nodes'
// work, however much users read. The messages are the same in all three protocols.
const (
	dataProtocol protocol.ID = "/orch/data/1" // for the work of nodes, and orders
	readProtocol protocol.ID = "/orch/read/1" // for users
	logsProtocol protocol.ID = "/orch/logs/1" // for users who read logs, maybe for days, and other answers without a limit of time
	// ExecProtocol has a stream for each command that a user runs in a task.
	ExecProtocol protocol.ID = "/orch/exec/1"

	maxReadQuestion = 4 << 10 // bytes of a question in the last two, which only has some names
)

// protocol returns the protocol for q.
func (q Question) protocol() protocol.ID {
	switch q.Op {
	case Logs, Grep, Verify:
		return logsProtocol
	case "asides", "auctions", "compose", "containers", "digest", "nodes", "pending", "sheet", "usage", ClosedPorts:
		return readProtocol
	}
	return dataProtocol
}

// reading limits how much this node asks other nodes on behalf of users, by protocol. The limits are
// those of the nodes that answer, so that a question too many is refused before it takes a stream.
type reading map[protocol.ID]*p2p.StreamLimit

func newReading() reading {
	return reading{readProtocol: p2p.NewStreamLimit(4*AsksOfAll, AsksOfOne), logsProtocol: p2p.NewStreamLimit(LogsOfAll, LogsOfOne)}
}

// openQuestion opens a stream on which q can be asked. Call leave once the stream is closed. The
// error is [api.TooMany] if users read too much already.
func (p *Talk) openQuestion(ctx context.Context, to api.NodeID, q Question) (s *p2p.Stream, leave func(), err error) {
	id, leave := q.protocol(), func() {}
	if limit := p.reading[id]; limit != nil {
		pid, err := p.PeerID(to)
		if err != nil {
			return nil, nil, err
		}
		if !limit.Acquire(pid) {
			return nil, nil, tooMany(p.cfg.NameOf(to))
		}
		leave = func() { limit.Release(pid) }
	}
	if s, err = p.Open(ctx, to, answerLimits, id); err != nil {
		leave()
		return nil, nil, err
	}
	return s, leave, nil
}

// Open opens a stream to another node. Its messages have to keep to the limits.
func (p *Talk) Open(ctx context.Context, to api.NodeID, limits wire.Limits, id protocol.ID) (*p2p.Stream, error) {
	pid, err := p.PeerID(to)
	if err != nil {
		return nil, err
	}
	return p2p.OpenStream(network.WithNoDial(ctx, "gossip keeps the connections"), p.Host, pid, limits, id)
}

// tooMany returns the error for a question too many to the node of that name.
func tooMany(node string) *api.Error {
	return api.Errorf(api.TooMany, "node %s answers too much already (at most %d questions and %d logs of one node at once, %d and %d of all): read the logs of fewer tasks, or try again later",
		node, AsksOfOne, LogsOfOne, AsksOfAll, LogsOfAll)
}

// Reads reports whether a node serves the protocol for the questions of users. Nodes of the first release do not.
func (p *Talk) Reads(id peer.ID) bool {
	served, err := p.Host.Peerstore().SupportsProtocols(id, readProtocol)
	return err == nil && len(served) > 0
}
