package p2ptest

import (
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/relay"
)

// RelayHost is a libp2p host with its relay, and a port for the sockets that it relays.
type RelayHost struct {
	Host     host.Host
	Circuits *p2p.Circuits
	Pulses   *p2p.Pulses
	Relay    *relay.Relay
	Gossip   netip.AddrPort
}

// NewRelayHosts opens n hosts that can relay for each other until the test ends. They are not connected.
func NewRelayHosts(t testing.TB, n int) []RelayHost {
	t.Helper()
	dial := new(net.Dialer).DialContext
	all := make([]RelayHost, n)
	gossipAddr := func(id peer.ID) (netip.AddrPort, bool) {
		for _, h := range all {
			if h.Host.ID() == id {
				return h.Gossip, true
			}
		}
		return netip.AddrPort{}, false
	}
	for i := range all {
		h := &all[i]
		h.Circuits = p2p.NewCircuits()
		h.Pulses = new(p2p.Pulses)
		h.Host = Open(t, p2p.Config{Listen: "/ip4/127.0.0.1/tcp/0", DialTimeout: time.Minute, Circuits: h.Circuits, Pulses: h.Pulses})
		h.Relay = relay.Open(relay.Config{Host: h.Host, Circuits: h.Circuits, GossipAddr: gossipAddr, Dial: dial, Log: testkit.Quiet()})
		t.Cleanup(h.Relay.Close)
		var serving sync.WaitGroup
		t.Cleanup(serving.Wait)
		l := testkit.Listen(t)
		h.Gossip = l.Addr().(*net.TCPAddr).AddrPort()
		serving.Go(func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				serving.Go(func() { admit(h.Relay, c) })
			}
		})
	}
	return all
}

// admit passes a connection to a relay as the gossip port of a node does.
func admit(r *relay.Relay, c net.Conn) {
	if _, err := io.ReadFull(c, make([]byte, len(relay.Label))); err == nil {
		if take, err := r.Admit(c); err == nil {
			take()
			return
		}
	}
	_ = c.Close()
}
