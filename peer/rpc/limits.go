package rpc

import (
	"time"

	"github.com/libp2p/go-libp2p/core/protocol"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
)

// Limits of what users can have open at once.
const (
	MaxLogs     = 256 // logs that one user reads
	MaxCommands = 256 // commands in the tasks of one node
)

// A node that has the secret may still be faulty or hostile. So there are limits to how many of its requests are served at once, and to
// the responses that are accepted from it.
const (
	MaxRequests          = 512 // served at once for all nodes, in each protocol but that of logs
	MaxRequestsPerNode   = 32
	MaxLogStreams        = 4 * MaxLogs // served at once for all nodes
	MaxLogStreamsPerNode = 2 * MaxLogs
	maxRefusals          = 2 * MaxLogs // streams that are only open to say that there are too many
	maxRefusalsPerNode   = MaxLogs     // all logs of a job may be refused at once
	sendTimeout          = time.Minute // for the caller to receive one response
	streamTimeout        = time.Minute // for all responses after the first, except in the protocol of logs
	maxResponseBytes     = 64 << 20    // of all responses to one request, except in the protocol of logs
)

// Streams on which nodes read and run commands for users, of one node and of all. Some are only open until the user
// is told that there are too many.
const (
	userStreamsPerNode = MaxRequestsPerNode + MaxLogStreamsPerNode + maxRefusalsPerNode + 2*MaxCommands
	userStreams        = MaxRequests + MaxLogStreams + maxRefusals + 2*MaxCommands
)

// streamWindow is the memory that yamux reserves for a stream, in bytes.
const streamWindow = 256 << 10

// AddLimits adds the streams that serve users to libp2p's default limits, in each direction. So libp2p never resets one of them: if
// there are too many, orch refuses the next and says why. The default limits remain for the nodes' own requests.
func AddLimits(limits *rcmgr.ScalingLimitConfig) {
	add := func(to *rcmgr.BaseLimit, streams int) {
		to.StreamsInbound += streams
		to.StreamsOutbound += streams
		to.Streams += 2 * streams
	}
	one, all := limits.ProtocolPeerBaseLimit, limits.ProtocolBaseLimit
	add(&one, userStreamsPerNode)
	add(&all, userStreams)
	for _, id := range []protocol.ID{dataProtocol, readProtocol, logsProtocol, ExecProtocol} {
		limits.AddProtocolPeerLimit(id, one, limits.ProtocolPeerLimitIncrease)
		limits.AddProtocolLimit(id, all, limits.ProtocolLimitIncrease)
	}
	add(&limits.PeerBaseLimit, userStreamsPerNode)
	add(&limits.TransientBaseLimit, userStreams) // for streams without a protocol yet
	// Yamux ends the whole connection if there is no memory left for the window of a new stream.
	// Windows that grow take at most half of the memory.
	for _, l := range []*rcmgr.BaseLimit{&limits.PeerBaseLimit, &limits.SystemBaseLimit} {
		l.Memory = 2 * streamWindow * int64(l.Streams)
	}
}
