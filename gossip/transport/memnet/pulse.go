package memnet

import (
	"math/bits"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

const (
	keepaliveWait   = 500 * time.Millisecond // until the next keepalive on average, with one a second
	firstRetransmit = 200 * time.Millisecond // each further one takes twice as long
)

// A pulse imitates the keepalives and retransmissions at one end of a connection.
type pulse struct{ *conn }

// Pulse returns the pulse of one of the node's libp2p connections, or nil if that is closed.
func (nd *Node) Pulse(c network.Conn) p2p.Pulse {
	local, err := manet.ToNetAddr(c.LocalMultiaddr())
	if err != nil {
		return nil
	}
	remote, err := manet.ToNetAddr(c.RemoteMultiaddr())
	if err != nil {
		return nil
	}

	end, ok := nd.net.conns.Load(addresses(local, remote))
	if !ok {
		return nil
	}
	return pulse{end.(*conn)}
}

func (p pulse) Quicken() (restore func()) {
	p.quickened.Store(true)
	return func() { p.quickened.Store(false) }
}

func (p pulse) IsIdle() bool {
	p.link.net.mu.Lock()
	defer p.link.net.mu.Unlock()
	return p.link.unackedAt[p.side].IsZero()
}

func (p pulse) Read() (p2p.PulseReading, bool) {
	if p.isClosed() {
		return p2p.PulseReading{}, false
	}

	l := p.link
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	reading := p2p.PulseReading{RoundTrip: 2 * l.net.least}
	if l.cutAt.IsZero() {
		return reading, true
	}

	reading.Quiet = time.Since(l.cutAt)
	if p.quickened.Load() {
		reading.Unanswered = int((reading.Quiet + keepaliveWait) / time.Second)
	}
	if sent := l.unackedAt[p.side]; !sent.IsZero() {
		retransmits := bits.Len(uint(time.Since(sent)/firstRetransmit)+1) - 1
		reading.Unanswered = max(reading.Unanswered, retransmits)
	}
	return reading, true
}

// noteWrite starts the retransmissions of one end, if the link is cut.
func (l *link) noteWrite(side int) {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	if !l.cutAt.IsZero() && l.unackedAt[side].IsZero() {
		l.unackedAt[side] = time.Now()
	}
}
