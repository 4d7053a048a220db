package rpc

import (
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
)

// Logs and commands can fill a link. Across NAT the main connection carries gossip, which must not wait behind them, so there they take the
// data connection. Nodes that cannot be behind NAT serve them only on the main one.

// bulkStreams is what an Endpoint needs for streams on the data connection.
type bulkStreams struct {
	tunnel     *tunnel.Tunnel
	server     *p2p.Server // of the tunnel's data host
	crossesNAT func(id string) bool
}

// isBulk reports whether the streams of a protocol may carry any amount of data.
func isBulk(id protocol.ID) bool { return id == logsProtocol || id == ExecProtocol }

// UseTunnel has logs and commands take the data connection with the nodes for which crossesNAT returns true. It must be called before any
// protocol is served or any stream opened.
func (e *Endpoint) UseTunnel(t *tunnel.Tunnel, crossesNAT func(id string) bool) {
	e.bulk = &bulkStreams{tunnel: t, server: p2p.NewServer(t.DataHost(), e.cfg.Log), crossesNAT: crossesNAT}
}

// Caller returns the node that has opened a stream, on whichever connection.
func (e *Endpoint) Caller(s *p2p.Stream) api.NodeID {
	if e.bulk != nil {
		if node, ok := e.bulk.tunnel.NodeOf(s); ok {
			return NodeID(node)
		}
	}
	return NodeID(s.Conn().RemotePeer())
}
