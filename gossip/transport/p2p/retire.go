package p2p

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/multiformats/go-multistream"

	"github.com/exitae337/orchestergo/gossip/wire"
)

// A retirable is a connection that can claim to be closed while its streams go on. libp2p has no other way to dial a peer with which it
// is connected.
type retirable struct {
	network.MuxedConn
	retired atomic.Bool
}

func (c *retirable) IsClosed() bool { return c.retired.Load() || c.MuxedConn.IsClosed() }

func (c *retirable) As(target any) bool {
	if self, ok := target.(**retirable); ok {
		*self = c
		return true
	}
	return c.MuxedConn.As(target)
}

// Retire has the host of c open no more streams on it, and dial the peer anew. From then on c says that it is closed, but its streams go
// on, and the peer can open others. Retire reports whether it has changed anything; then the caller has to close c in the end.
func Retire(c network.Conn) bool {
	var r *retirable
	return c.As(&r) && !r.retired.Swap(true)
}

// Signal opens a stream of a protocol on just the connection c, which may be retired, and waits for one frame in response.
func Signal(ctx context.Context, c network.Conn, id protocol.ID, limits wire.Limits) (err error) {
	raw, err := c.NewStream(ctx)
	if err != nil {
		return err
	}
	s := NewStream(raw, limits)
	defer s.Bind(ctx)(&err)
	if err := multistream.SelectProtoOrFail(id, raw); err != nil {
		return err
	}
	_, err = s.Next()
	return err
}

// KeepOnlyData frees the port of h, and closes all its connections but those with data hosts. To the other nodes, h has ended.
func KeepOnlyData(h host.Host) {
	n := h.Network()
	n.Notify(&network.NotifyBundle{ConnectedF: func(_ network.Network, c network.Conn) { // its handshake was under way
		go c.Close()
	}})
	if s, ok := n.(*swarm.Swarm); ok {
		s.ListenClose(s.ListenAddresses()...)
	}
	var closing sync.WaitGroup
	for _, c := range n.Conns() {
		if !IsData(c.RemotePeer()) {
			closing.Go(func() { _ = c.Close() })
		}
	}
	closing.Wait()
}
