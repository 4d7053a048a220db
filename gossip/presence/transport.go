package presence

import (
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/routes"
)

// transport is memberlist's transport on real sockets. It shields memberlist from senders without the key (see streamGate), gives the router
// what is for members that cannot be dialled, and sends and answers orch's own probes.
type transport struct {
	sockets
	key        []byte
	name       string                  // Serf name of this boot
	packets    chan *memberlist.Packet // for memberlist
	gate       *streamGate
	lastPacket atomic.Int64 // when the last packet arrived, in Unix ns
	closing    chan struct{}
	once       sync.Once

	// These may be nil. They are set before forward runs.
	router  *routes.Router
	filter  *p2p.Filter
	pingFor func(name string, at netip.AddrPort) bool // pings a boot for another node

	proxying chan struct{} // has a value for each call of pingFor in progress

	mu     sync.Mutex // guards probes
	probes map[udpNonce]pendingProbe
}

// newTransport binds a port as bindSockets does. The caller must run forward until Shutdown.
func newTransport(ip string, port int, key []byte, name string) (*transport, error) {
	gate, err := newStreamGate(key)
	if err != nil {
		return nil, err
	}
	bound, err := bindSockets(ip, port)
	if err != nil {
		return nil, err
	}
	return &transport{sockets: bound, key: key, name: name, packets: make(chan *memberlist.Packet), gate: gate,
		closing: make(chan struct{}), probes: map[udpNonce]pendingProbe{},
		proxying: make(chan struct{}, maxProxied)}, nil
}

// PacketCh returns the packets for memberlist.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns the streams that have passed the gate.
func (t *transport) StreamCh() <-chan net.Conn { return t.gate.passed }

// DialAddressTimeout opens a stream to another node.
func (t *transport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	id, boot, _ := strings.Cut(to.Name, ".")
	c, err := t.router.Dial(id, boot, timeout)
	switch {
	case c != nil || err != nil:
	case blocks(t.filter, to.Addr):
		err = errPrivate
	default:
		c, err = t.DialTimeout(to.Addr, timeout)
	}
	if err != nil {
		return nil, err
	}
	return &outgoingStream{Conn: c, key: t.gate.key}, nil
}

// WriteToAddress sends a packet to another node. A packet that is dropped is no error: after a probe that it could not send, memberlist
// suspects nobody.
func (t *transport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if id, boot, _ := strings.Cut(to.Name, "."); t.router.Send(id, boot, b) || blocks(t.filter, to.Addr) {
		return time.Now(), nil
	}
	return t.WriteTo(b, to.Addr)
}

// deliver passes memberlist a packet that has come over a connection.
func (t *transport) deliver(b []byte) {
	t.pass(&memberlist.Packet{Buf: b, From: &net.UDPAddr{}, Timestamp: time.Now()})
}

// pass passes memberlist a packet.
func (t *transport) pass(p *memberlist.Packet) {
	t.lastPacket.Store(p.Timestamp.UnixNano())
	select {
	case t.packets <- p:
	case <-t.closing: // memberlist may not read any more
	}
}

// Shutdown closes the port, and makes forward return.
func (t *transport) Shutdown() (err error) {
	t.once.Do(func() {
		close(t.closing)
		err = t.close()
	})
	return err
}

// forward passes incoming packets and streams on to memberlist.
func (t *transport) forward() {
	defer t.gate.close()
	t.serve(t.gate.accept, func(p *memberlist.Packet) {
		if t.handleOwn(p) {
			t.lastPacket.Store(p.Timestamp.UnixNano())
		} else {
			t.pass(p)
		}
	})
}
