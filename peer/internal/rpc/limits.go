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

// A node that has the secret may still be faulty or hostile. So there are limits to what it can
// ask, and to the answers that others accept from it. The last two are not for logs.
const (
	AsksOfAll                    = 512 // questions, in each protocol but that of logs
	AsksOfOne                    = 32
	LogsOfAll                    = 4 * MaxLogs
	LogsOfOne                    = 2 * MaxLogs
	refusalsOfAll, refusalsOfOne = 2 * MaxLogs, MaxLogs // a job's logs may be refused at once
	takeWait                     = time.Minute          // for a node to receive one answer
	answersWait                  = time.Minute          // for all answers after the first
	maxAnswerBytes               = 64 << 20             // bytes of all answers
)

// Streams on which nodes read and run commands for users, of one node and of all. Some are only open until the user
// is told that there are too many.
const (
	readersOfOne = AsksOfOne + LogsOfOne + refusalsOfOne + 2*MaxCommands
	readersOfAll = AsksOfAll + LogsOfAll + refusalsOfAll + 2*MaxCommands
)

// streamWindow is the memory that yamux reserves for a stream, in bytes.
const streamWindow = 256 << 10

// AddLimits adds these streams to libp2p's default limits, in each direction. So libp2p never
// resets one of them: if there are too many, orch refuses the next and says why. The default limits
// remain for the nodes' own questions.
func AddLimits(limits *rcmgr.ScalingLimitConfig) {
	add := func(to *rcmgr.BaseLimit, streams int) {
		to.StreamsInbound += streams
		to.StreamsOutbound += streams
		to.Streams += 2 * streams
	}
	one, all := limits.ProtocolPeerBaseLimit, limits.ProtocolBaseLimit
	add(&one, readersOfOne)
	add(&all, readersOfAll)
	for _, id := range []protocol.ID{dataProtocol, readProtocol, logsProtocol, ExecProtocol} {
		limits.AddProtocolPeerLimit(id, one, limits.ProtocolPeerLimitIncrease)
		limits.AddProtocolLimit(id, all, limits.ProtocolLimitIncrease)
	}
	add(&limits.PeerBaseLimit, readersOfOne)
	add(&limits.TransientBaseLimit, readersOfAll) // for streams without a protocol yet
	// Yamux ends the whole connection if there is no memory left for the window of a new stream.
	// Windows that grow take at most half of the memory.
	for _, l := range []*rcmgr.BaseLimit{&limits.PeerBaseLimit, &limits.SystemBaseLimit} {
		l.Memory = 2 * streamWindow * int64(l.Streams)
	}
}
