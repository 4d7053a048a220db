package memnet

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// keepaliveWait is how long a cut goes unnoticed on average, with one keepalive a second.
const keepaliveWait = 500 * time.Millisecond

// A pulse imitates the keepalives between two hosts. It learns of a cut when it is read.
type pulse struct {
	node  *Node
	to    netip.Addr
	cutAt time.Time // zero while the link works; guarded by the mutex of the network
}

// Pulse returns the pulse of one of the node's libp2p connections.
func (nd *Node) Pulse(c network.Conn) p2p.Pulse {
	ip, err := manet.ToIP(c.RemoteMultiaddr())
	if err != nil {
		return nil
	}
	to, _ := netip.AddrFromSlice(ip)
	return &pulse{node: nd, to: to.Unmap()}
}

func (*pulse) Quicken() (restore func()) { return func() {} }

func (p *pulse) Read() (p2p.PulseReading, bool) {
	n := p.node.net
	n.mu.Lock()
	defer n.mu.Unlock()
	other := n.hosts[p.to]
	if other == nil {
		return p2p.PulseReading{}, false
	}

	reading := p2p.PulseReading{RoundTrip: 2 * n.least}
	if !n.cut(p.node.name, other.name) && !n.cut(other.name, p.node.name) {
		p.cutAt = time.Time{}
		return reading, true
	}

	p.cutAt = cmp.Or(p.cutAt, time.Now())
	reading.Quiet = time.Since(p.cutAt)
	reading.Unanswered = reading.Quiet >= keepaliveWait
	return reading, true
}
