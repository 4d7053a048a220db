package p2p

import (
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	manet "github.com/multiformats/go-multiaddr/net"
)

// A Pulse is what the kernel knows about the machine at the other end of a connection. The two kernels keep it current with TCP keepalives,
// which wake neither agent, and are answered even if the other agent gets no CPU time.
type Pulse interface {
	// Read returns the state of the connection, or false if it is closed.
	Read() (PulseReading, bool)
	// Quicken has the kernel send a keepalive after each idle second, until restore is called.
	Quicken() (restore func())
}

// A PulseReading is the state of a connection at one instant.
type PulseReading struct {
	Quiet      time.Duration // since the last packet arrived
	Unanswered bool          // a keepalive or a retransmission has no answer yet
	RoundTrip  time.Duration // the shortest of late
}

// Pulses finds the pulses of the connections of the host in whose [Config] it is.
type Pulses struct{ sockets *sockets }

// Of returns the pulse of a direct TCP connection. It returns nil for any other, and on systems other than Linux.
func (p *Pulses) Of(c network.Conn) Pulse {
	local, err := manet.ToNetAddr(c.LocalMultiaddr())
	if err != nil {
		return nil
	}
	remote, err := manet.ToNetAddr(c.RemoteMultiaddr())
	if err != nil {
		return nil
	}

	s := p.sockets.between(local, remote)
	if s == nil {
		return nil
	}
	return pulseOf(s)
}
