package p2p_test

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

func TestOnlyGivenAddressesAreDialled(t *testing.T) {
	const anyPort = "/ip4/127.0.0.1/tcp/0"
	other, err := p2p.Open(p2p.Config{Listen: anyPort})
	testkit.Must(t, err)
	defer other.Close()
	advertised := other.Network().ListenAddresses()
	testkit.Must(t, other.Network().Listen(ma.StringCast(anyPort)))

	connect := func(onlyGiven bool) func() []ma.Multiaddr {
		h, err := p2p.Open(p2p.Config{DialOnly: true, OnlyGivenAddrs: onlyGiven})
		testkit.Must(t, err)
		t.Cleanup(func() { _ = h.Close() })
		h.Peerstore().AddAddrs(other.ID(), advertised, peerstore.PermanentAddrTTL)
		testkit.Must(t, p2p.Redial(t.Context(), h, peer.AddrInfo{ID: other.ID()}))
		return func() []ma.Multiaddr { return h.Peerstore().Addrs(other.ID()) }
	}

	usual := connect(false)
	testkit.Await(t, "the peer reports both addresses", func() bool { return len(usual()) == 2 })
	if got := connect(true)(); !slices.EqualFunc(got, advertised, ma.Multiaddr.Equal) {
		t.Errorf("got the addresses %v, want %v", got, advertised)
	}
}
