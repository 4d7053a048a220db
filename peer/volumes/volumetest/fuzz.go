package volumetest

import (
	"bytes"
	"io"
	"testing"

	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
)

// NewFuzzed returns a node that fails the test if one of its handlers panics. The function send writes bytes to a stream of the node as
// another node would, and returns all that the handler responds until it ends.
func NewFuzzed(t testing.TB) (n *Node, send func(protocol.ID, []byte) []byte) {
	t.Helper()
	secret := bytes.Repeat([]byte{7}, 32)
	open := func(n *Node) *Node {
		n.Host = p2ptest.Open(t, p2p.Config{Listen: "/ip4/127.0.0.1/tcp/0", Network: secret})
		l, err := tunnel.Open(tunnel.Config{Host: n.Host, Data: p2p.Config{Network: secret}, Log: testkit.NoPanics(t)})
		testkit.Must(t, err)
		t.Cleanup(func() { _ = l.Close() })
		n.Tunnel = l
		return n
	}
	n, other := open(&Node{Engine: NewEngine(t)}), open(&Node{})
	p2ptest.Connect(t, other.Host, n.Host)
	return n, func(id protocol.ID, b []byte) []byte {
		t.Helper()
		s, err := other.Tunnel.Open(t.Context(), n.Host.ID(), p2p.Handler{}.Limits, id)
		testkit.Must(t, err)
		defer s.Close()
		_, _ = s.Write(b) // the node may reset the stream at any time
		_ = s.CloseWrite()
		response, _ := io.ReadAll(s.Stream)
		return response
	}
}
