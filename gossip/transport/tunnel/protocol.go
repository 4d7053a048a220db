package tunnel

import (
	"context"
	"fmt"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Handle registers the handler of a further protocol, for streams of [Tunnel.Open] and requests of
// [Tunnel.Request]. It must not be called during or after Close.
func (t *Tunnel) Handle(id protocol.ID, h p2p.Handler) {
	for _, s := range t.further {
		s.Handle(id, h)
	}
}

// StopHandlers ends the streams of all protocols of [Tunnel.Handle], and waits for their handlers. Close does that too.
func (t *Tunnel) StopHandlers() {
	for _, s := range t.further {
		s.Close()
	}
}

// Open opens a stream to another node on the data connection, so that its traffic does not delay gossip. The
// caller must close the stream before it closes the Tunnel.
func (t *Tunnel) Open(ctx context.Context, node peer.ID, limits wire.Limits, id protocol.ID) (*p2p.Stream, error) {
	conn, err := t.connect(ctx, node)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", node, err)
	}
	return p2p.OpenStream(noDial(ctx), t.hostOf(conn), conn.RemotePeer(), limits, id)
}

// Request sends a short request to another node on the main connection, and reads the response. It does not dial.
func (t *Tunnel) Request(ctx context.Context, node peer.ID, limits wire.Limits, id protocol.ID, request, response any) error {
	return p2p.Request(noDial(ctx), t.main, node, id, limits, request, response)
}

// NodeOf returns the node that has opened a stream with [Tunnel.Open]. It returns false for a stream on
// the main connection.
func (t *Tunnel) NodeOf(s *p2p.Stream) (peer.ID, bool) { return t.admit(s.Conn()) }

// DataHost returns the host at which the streams of [Tunnel.Open] arrive if this node has dialled the data connection. Otherwise they arrive
// at the main host. It is for a caller that serves a protocol on the main connection too, with its own server.
func (t *Tunnel) DataHost() host.Host { return t.data }
