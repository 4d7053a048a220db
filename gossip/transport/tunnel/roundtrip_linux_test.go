package tunnel_test

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
)

func TestRoundTrip(t *testing.T) {
	hosts := p2ptest.NewRelayHosts(t, 4)
	self, direct, relayed, stranger := hosts[0], hosts[1].Host, hosts[2].Host, hosts[3].Host
	p2ptest.Connect(t, self.Host, direct)
	p2ptest.Connect(t, relayed, direct)
	testkit.Must(t, p2p.Redial(t.Context(), self.Host, peer.AddrInfo{ID: relayed.ID(), Addrs: []ma.Multiaddr{p2p.Via(direct.ID())}}))

	tun, err := tunnel.Open(tunnel.Config{Host: self.Host, Data: p2p.Config{Pulses: self.Pulses}, MaxAccepted: 1, Log: testkit.Quiet()})
	testkit.Must(t, err)
	defer tun.Close()

	if got := tun.RoundTrip(direct.ID()); got <= 0 || got >= 10*time.Millisecond {
		t.Errorf("a new connection on loopback: got %v, want a time below 10ms", got)
	}
	for name, id := range map[string]peer.ID{"through a relay": relayed.ID(), "without a connection": stranger.ID()} {
		if got := tun.RoundTrip(id); got != 0 {
			t.Errorf("%s: got %v, want 0", name, got)
		}
	}
}
