package p2p_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

// A fadingLink dials one connection, and drops all but its first writes.
type fadingLink struct {
	*net.TCPConn
	writesLeft atomic.Int32
}

func (l *fadingLink) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	l.TCPConn = conn.(*net.TCPConn)
	return l, nil
}

func (l *fadingLink) Write(b []byte) (int, error) {
	if l.writesLeft.Add(-1) < 0 {
		return len(b), nil
	}
	return l.TCPConn.Write(b)
}

// Tests in virtual time use neither TCP nor Noise, so they cannot show that a real agent exits.
func TestHostClosesDuringAHandshake(t *testing.T) {
	const handshakeWrites int32 = 4 // the private network's nonce, the protocol's name, and two of Noise
	for writes := range handshakeWrites {
		link := &fadingLink{}
		link.writesLeft.Store(writes)
		listener := open(t, 1)
		dialer := p2ptest.Open(t, p2p.Config{
			DialOnly: true, Network: bytes.Repeat([]byte{1}, 32), Dialer: link, DialTimeout: 2 * testkit.Soon,
		})
		go func() {
			_ = dialer.Connect(t.Context(), peer.AddrInfo{ID: listener.ID(), Addrs: listener.Addrs()}) // the link makes it fail
		}()
		testkit.Await(t, "the link drops a write", func() bool { return link.writesLeft.Load() < 0 })

		var closed atomic.Bool
		go func() {
			_ = listener.Close()
			closed.Store(true)
		}()
		testkit.Await(t, "the listening host has closed", closed.Load)
	}
}
