package relay_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/transport/relay"
)

// connectVia has from connect to another host through a relay.
func connectVia(ctx context.Context, from, via, to p2ptest.RelayHost) error {
	return p2p.Redial(ctx, from.Host, peer.AddrInfo{ID: to.Host.ID(), Addrs: []ma.Multiaddr{p2p.Via(via.Host.ID())}})
}

// relayed returns a, r and b, of which a and b are connected through r, and further hosts without connections.
func relayed(t *testing.T, further int) []p2ptest.RelayHost {
	t.Helper()
	all := p2ptest.NewRelayHosts(t, 3+further)
	a, r, b := all[0], all[1], all[2]
	p2ptest.Connect(t, a.Host, r.Host)
	p2ptest.Connect(t, b.Host, r.Host)
	testkit.Must(t, connectVia(t.Context(), a, r, b))
	return all
}

func TestCircuit(t *testing.T) {
	all := relayed(t, 0)
	a, r, b := all[0], all[1], all[2]
	b.Host.SetStreamHandler("/echo", func(s network.Stream) {
		if got := p2p.RelayOf(s.Conn()); got != r.Host.ID() {
			t.Errorf("b takes %q for the relay, want %s", got, r.Host.ID())
		}
		_, _ = io.Copy(s, s)
		_ = s.Close()
	})
	s, err := a.Host.NewStream(t.Context(), b.Host.ID(), "/echo")
	testkit.Must(t, err)
	sent := bytes.Repeat([]byte("0123456789"), 100_000)
	go func() {
		_, _ = s.Write(sent)
		_ = s.CloseWrite()
	}()
	if got, err := io.ReadAll(s); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("got %d bytes back, %v; want the %d that were sent", len(got), err, len(sent))
	}
	if circuits, _ := r.Relay.Stats(); circuits != 1 {
		t.Errorf("the relay has %d circuits, want 1", circuits)
	}
	testkit.Must(t, a.Host.Network().ClosePeer(b.Host.ID()))
	testkit.Await(t, "the relay ends the circuit", func() bool { circuits, _ := r.Relay.Stats(); return circuits == 0 })
	if _, got := r.Relay.Stats(); got < uint64(2*len(sent)) || got > uint64(3*len(sent)) {
		t.Errorf("the relay has counted %d bytes, want a little more than %d", got, 2*len(sent))
	}
}

func TestCloseEndsCircuits(t *testing.T) {
	all := relayed(t, 0)
	a, r, b := all[0], all[1], all[2]
	r.Relay.Close()
	testkit.Await(t, "a and b are disconnected", func() bool {
		return len(a.Host.Network().ConnsToPeer(b.Host.ID()))+len(b.Host.Network().ConnsToPeer(a.Host.ID())) == 0
	})
}

// A relay needs direct connections with both nodes, so that there are no chains.
func TestRefusals(t *testing.T) {
	all := relayed(t, 1)
	a, r, b, c := all[0], all[1], all[2], all[3]
	p2ptest.Connect(t, c.Host, b.Host)
	for _, tt := range []struct {
		what          string
		from, via, to p2ptest.RelayHost
		want          bool
	}{
		{"both are connected directly", a, r, b, true},
		{"the other node is not connected", a, r, c, false},
		{"the other node is relayed", c, b, a, false},
		{"the node that asks is relayed", a, b, c, false},
		{"a node asks for itself", a, r, a, false},
	} {
		if got := tt.from.Relay.Offers(t.Context(), tt.via.Host.ID(), tt.to.Host.ID()); got != tt.want {
			t.Errorf("%s: Offers = %t, want %t", tt.what, got, tt.want)
		}
	}
	if err := connectVia(t.Context(), a, r, c); err == nil || !strings.Contains(err.Error(), "not directly connected to both") {
		t.Errorf("a circuit to a node that is not connected: got %v, want the reason of the relay", err)
	}
}

func TestUnknownTicket(t *testing.T) {
	r := p2ptest.NewRelayHosts(t, 1)[0]
	c, err := net.Dial("tcp", r.Gossip.String())
	testkit.Must(t, err)
	defer c.Close()
	_, err = c.Write(append([]byte(relay.Label), make([]byte, 16)...))
	testkit.Must(t, err)
	if got, err := io.ReadAll(c); err != nil || len(got) > 0 {
		t.Errorf("got %q, %v; want the connection closed without a word", got, err)
	}
}
