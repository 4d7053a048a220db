package p2p

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/multiformats/go-multistream"
)

// A Pulse is what the kernel knows about the machine at the other end of a connection. The two kernels keep it current with TCP keepalives,
// which wake neither agent, and are answered even if the other agent gets no CPU time.
type Pulse interface {
	// Read returns the state of the connection, or false if it is closed.
	Read() (PulseReading, bool)
	// IsIdle reports whether the last reading found no answer outstanding, and nothing was written since. Then only a keepalive can go
	// unanswered. Unlike Read, it makes no system call.
	IsIdle() bool
	// Quicken has the kernel send a keepalive after each idle second, until restore is called.
	Quicken() (restore func())
}

// A PulseReading is the state of a connection at one instant.
type PulseReading struct {
	Quiet      time.Duration // since the last packet arrived
	Unanswered int           // keepalives and retransmissions that have no answer yet
	RoundTrip  time.Duration // the shortest of late
}

// Pulses finds the pulses of the connections of the hosts in whose [Config] it is.
type Pulses struct {
	mu    sync.Mutex
	hosts []*sockets
}

func (p *Pulses) add(host *sockets) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hosts = append(p.hosts, host)
}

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

	p.mu.Lock()
	defer p.mu.Unlock()
	for _, host := range p.hosts {
		if s := host.between(local, remote); s != nil {
			return pulseOf(s)
		}
	}
	return nil
}

// unservedProtocol has no handler. Every release refuses it, which is all that Ping needs.
const unservedProtocol protocol.ID = "/orch/none"

// Ping waits for a response from the process at the other end of c, which may be retired.
func Ping(ctx context.Context, c network.Conn) error {
	s, err := c.NewStream(ctx)
	if err != nil {
		return err
	}
	reset := func() { _ = s.Reset() }
	defer reset()
	defer context.AfterFunc(ctx, reset)()

	err = multistream.SelectProtoOrFail(unservedProtocol, s)
	if errors.Is(err, multistream.ErrNotSupported[protocol.ID]{}) {
		return nil
	}
	return err
}
