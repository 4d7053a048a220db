package tunnel

import (
	"context"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Handle registers the handler of a further protocol, for streams of [Links.Open] and requests of
// [Links.Ask]. It must not be called during or after Close.
func (l *Links) Handle(id protocol.ID, h p2p.Handler) {
	for _, s := range l.servers {
		s.Handle(id, h)
	}
}

// Open opens a stream to another node on the data connection, so that what it carries does not slow
// down gossip. The caller must close the stream
// before it calls Close.
func (l *Links) Open(ctx context.Context, node peer.ID, limits wire.Limits, id protocol.ID) (*p2p.Stream, error) {
	conn, err := l.connect(ctx, node)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	return p2p.OpenStream(noDial(ctx), l.hostOf(conn), conn.RemotePeer(), limits, id)
}

// Ask sends a short question to another node on the main connection, which exists already, and reads
// the answer.
func (l *Links) Ask(ctx context.Context, node peer.ID, limits wire.Limits, id protocol.ID, question, answer any) error {
	return p2p.Request(noDial(ctx), l.main, node, id, limits, question, answer)
}

// NodeOf returns the node that has opened a stream with [Links.Open]. It returns false for a stream on
// the main connection.
func (l *Links) NodeOf(s *p2p.Stream) (peer.ID, bool) { return l.nodeAt(s.Conn()) }
