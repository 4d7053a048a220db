package p2p

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
)

// Redial opens a connection to a peer if there is none. It ignores libp2p's own backoff, which refuses to dial for 5 s after a failure:
// the callers know better when a node is back. It does not use network.WithForceDirectDial, with which a dial in progress makes the process
// panic while the host closes.
func Redial(ctx context.Context, h host.Host, to peer.AddrInfo) error {
	if s, ok := h.Network().(*swarm.Swarm); ok {
		s.Backoff().Clear(to.ID)
	}
	return h.Connect(ctx, to)
}

// HasDirect reports whether h has a connection with a peer that is not relayed.
func HasDirect(h host.Host, id peer.ID) bool {
	return slices.ContainsFunc(h.Network().ConnsToPeer(id), func(c network.Conn) bool { return RelayOf(c) == "" && !c.IsClosed() })
}
