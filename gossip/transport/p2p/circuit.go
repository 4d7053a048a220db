package p2p

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// A CircuitDialer returns a socket that leads through the node relay to the node to. Bulk says that it is for a data connection.
type CircuitDialer func(ctx context.Context, relay, to peer.ID, bulk bool) (*net.TCPConn, error)

// Circuits lets the hosts of a node use sockets that a relay has joined end to end. Such a socket gets the same handshake as any
// other, so the relay cannot read what it carries. Both hosts of a node share one Circuits, and only one of them may listen.
type Circuits struct {
	dial     atomic.Pointer[CircuitDialer]
	incoming chan manet.Conn
	closed   chan struct{} // closed with the host that listens
	once     sync.Once
}

// NewCircuits returns Circuits that cannot dial before [Circuits.SetDialer].
func NewCircuits() *Circuits {
	return &Circuits{incoming: make(chan manet.Conn), closed: make(chan struct{})}
}

// SetDialer says how the addresses of [Via] are dialled.
func (c *Circuits) SetDialer(dial CircuitDialer) { c.dial.Store(&dial) }

// Accept passes the listening host a socket on which another node is about to begin the handshake. It takes over the socket, also if it
// fails.
func (c *Circuits) Accept(ctx context.Context, socket *net.TCPConn, relay peer.ID) error {
	select {
	case c.incoming <- circuit{socket, Via(relay)}:
		return nil
	case <-c.closed:
		return errors.Join(net.ErrClosed, socket.Close())
	case <-ctx.Done():
		return errors.Join(ctx.Err(), socket.Close())
	}
}

var circuitAddr = ma.StringCast("/p2p-circuit")

// Via returns the address at which any node is reached through a relay.
func Via(relay peer.ID) ma.Multiaddr {
	return ma.StringCast("/p2p/" + relay.String()).Encapsulate(circuitAddr)
}

// RelayOf returns the node that relays a connection, or "" if the connection is direct.
func RelayOf(c network.ConnMultiaddrs) peer.ID { return relayAt(c.RemoteMultiaddr()) }

// relayAt is the inverse of [Via]. It returns "" for other addresses.
func relayAt(a ma.Multiaddr) peer.ID {
	if len(a) != 2 || a[0].Code() != ma.P_P2P || a[1].Code() != ma.P_CIRCUIT {
		return ""
	}
	return peer.ID(a[0].RawValue())
}

// A circuit is a socket to a relay, which libp2p takes for one to the node beyond it.
type circuit struct {
	*net.TCPConn
	via ma.Multiaddr
}

func (c circuit) RemoteMultiaddr() ma.Multiaddr { return c.via }

func (c circuit) LocalMultiaddr() ma.Multiaddr {
	local, _ := manet.FromNetAddr(c.LocalAddr()) // cannot fail for TCP
	return local
}

// circuitTransport is the transport by which one host uses Circuits.
type circuitTransport struct {
	circuits *Circuits
	upgrader transport.Upgrader
	limits   network.ResourceManager
	bulk     bool // the host is a data host
}

func (circuitTransport) CanDial(a ma.Multiaddr) bool { return relayAt(a) != "" }
func (circuitTransport) Protocols() []int            { return []int{ma.P_CIRCUIT} }
func (circuitTransport) Proxy() bool                 { return true }

func (t circuitTransport) Dial(ctx context.Context, via ma.Multiaddr, to peer.ID) (transport.CapableConn, error) {
	dial := t.circuits.dial.Load()
	if dial == nil {
		return nil, errors.New("this node does not use relays yet")
	}
	socket, err := (*dial)(ctx, relayAt(via), to, t.bulk)
	if err != nil {
		return nil, err
	}
	scope, err := t.limits.OpenConnection(network.DirOutbound, true, via)
	if err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	return t.upgrader.Upgrade(ctx, t, circuit{socket, via}, network.DirOutbound, to, scope)
}

func (t circuitTransport) Listen(ma.Multiaddr) (transport.Listener, error) {
	return t.upgrader.UpgradeGatedMaListener(t, t.upgrader.GateMaListener(circuitListener{t.circuits})), nil
}

// circuitListener returns the sockets of [Circuits.Accept].
type circuitListener struct{ circuits *Circuits }

func (circuitListener) Addr() net.Addr          { return &net.TCPAddr{} }
func (circuitListener) Multiaddr() ma.Multiaddr { return circuitAddr }

func (l circuitListener) Accept() (manet.Conn, error) {
	select {
	case c := <-l.circuits.incoming:
		return c, nil
	case <-l.circuits.closed:
		return nil, transport.ErrListenerClosed
	}
}

func (l circuitListener) Close() error {
	l.circuits.once.Do(func() { close(l.circuits.closed) })
	return nil
}
