package tunnel_test

import (
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
)

// A clone makes a data connection before it knows what it is. Then it closes its main connection, as package presence does.
func TestCloneGivesUpItsDataConnection(t *testing.T) {
	original, server := openPair(t)
	testkit.Must(t, ping(t, server, original))
	clone := openSecond(t, original)
	p2ptest.Connect(t, clone.main, server.main)
	testkit.Must(t, ping(t, clone, server))

	clone.clone.Store(true)
	testkit.Must(t, clone.main.Network().ClosePeer(server.main.ID()))
	testkit.Await(t, "one main connection is left", func() bool { return len(server.main.Network().ConnsToPeer(original.main.ID())) == 1 })
	testkit.Must(t, ping(t, server, original))
	if got := clone.accepted.Load(); got != 0 {
		t.Errorf("the clone has got %d connections, want 0", got)
	}
}

// openRelayed opens a node on h that cannot be dialled, and counts the data connections that it retires.
func openRelayed(t *testing.T, h p2ptest.RelayHost, retired *atomic.Int64) *node {
	t.Helper()
	for _, a := range h.Host.Network().ListenAddresses() {
		if p2p.AddrOf(a).IsValid() {
			h.Host.Network().(*swarm.Swarm).ListenClose(a)
		}
	}
	n := &node{main: h.Host}
	go serveTask(n.replaceTask(t), echo)
	var err error
	n.Tunnel, err = tunnel.Open(tunnel.Config{
		Host: h.Host, Data: p2p.Config{Circuits: h.Circuits}, Accept: n.accept, MaxAccepted: 10,
		OnRetire: func(peer.ID) { retired.Add(1) }, Log: testkit.Quiet(),
	})
	testkit.Must(t, err)
	t.Cleanup(func() { n.Close() })
	return n
}

func TestRouteIsRemadeThroughTheSameRelay(t *testing.T) {
	hosts := p2ptest.NewRelayHosts(t, 3)
	var retired atomic.Int64
	a, b, relay := openRelayed(t, hosts[0], &retired), openRelayed(t, hosts[1], &retired), hosts[2].Host
	for _, n := range []*node{a, b} {
		p2ptest.Connect(t, n.main, relay)
	}
	route := peer.AddrInfo{ID: b.main.ID(), Addrs: []ma.Multiaddr{p2p.Via(relay.ID())}}
	testkit.Must(t, p2p.Redial(t.Context(), a.main, route))
	open, err := a.dial(t, b)
	testkit.Must(t, err)

	testkit.Must(t, a.main.Network().ClosePeer(b.main.ID()))
	testkit.Must(t, p2p.Redial(t.Context(), a.main, route))
	if retired.Load() == 0 {
		t.Error("the data connection is still in use, want it retired")
	}
	testkit.Must(t, ping(t, a, b))
	testkit.Must(t, bounce(open))
}

// A node gives up its data connection without a word, as when its router has forgotten that, and dials another.
func TestNewDataConnectionReplacesTheOld(t *testing.T) {
	home, server := openPair(t)
	open, err := server.dial(t, home)
	testkit.Must(t, err)
	old := server.main.Network().ConnsToPeer(home.DataHost().ID())[0]

	p2p.Retire(home.DataHost().Network().Conns()[0])
	testkit.Must(t, ping(t, home, server))
	if !old.IsClosed() {
		t.Error("the server opens streams on the old connection, want it retired")
	}
	testkit.Must(t, ping(t, server, home))
	testkit.Must(t, bounce(open))
}
