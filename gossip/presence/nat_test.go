package presence_test

import (
	"errors"
	"io"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/p2p/net/swarm"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

// memberWithRoutes configures a node on loopback that can use relays. A hidden one announces ports that refuse connections, as another
// machine may at the private address of a node behind NAT.
func memberWithRoutes(t *testing.T, hidden bool) presence.Config {
	t.Helper()
	circuits := p2p.NewCircuits()
	h := p2ptest.Open(t, p2p.Config{Listen: "/ip4/127.0.0.1/tcp/0", DialTimeout: time.Minute, Circuits: circuits})
	cfg := memberConfig(h.ID().String())
	cfg.Host, cfg.Circuits, cfg.Profile = h, circuits, presence.ProfileLAN
	cfg.PeerPort = tcpPort(t, h)
	if hidden {
		h.Network().(*swarm.Swarm).ListenClose(h.Addrs()...)
		cfg.PeerPort = int(netip.MustParseAddrPort(testkit.Nobody(t)).Port())
		cfg.AdvertisePort = int(netip.MustParseAddrPort(testkit.Nobody(t)).Port())
	}
	return cfg
}

func TestMembersBehindNAT(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	server := startMember(t, memberWithRoutes(t, false))
	a, b := startMember(t, memberWithRoutes(t, true)), startMember(t, memberWithRoutes(t, true))
	a.join(t, server)
	b.join(t, server)
	want := members.Route{Undialable: true, Via: server.cfg.ID}
	testkit.Await(t, "a and b meet through the server", func() bool { return a.RouteTo(b.cfg.ID) == want && b.RouteTo(a.cfg.ID) == want })
	if got, _ := server.Relayed(); got == 0 {
		t.Error("the server relays no connection, want one")
	}

	testkit.Must(t, a.SetTags(map[string]string{"k": "v"}))
	testkit.Await(t, "gossip from a reaches b", func() bool { return members.Newest(b.Members())[a.cfg.ID].Tags["k"] == "v" })

	for _, n := range []*memberNode{a, b} {
		n.stop(t)
		testkit.Must(t, n.cfg.Host.Close())
	}
	testkit.Await(t, "the server takes both for failed", func() bool {
		if dead, why, _ := server.Dead(a.cfg.ID); dead {
			t.Fatalf("the server has found a dead because %s, want that a refusal at its address counts for nothing", why)
		}
		return server.alive() == 1
	})
}

func TestCheckBehindNAT(t *testing.T) {
	t.Parallel()
	failed := presence.ExplainDialback("203.0.113.7", members.Member{}, presence.DialbackResponse{})
	server, home := startMember(t, memberWithRoutes(t, false)), startMember(t, memberWithRoutes(t, true))
	home.join(t, server)
	if note, err := home.CheckBehindNAT(failed); err != nil || !strings.Contains(note, "cannot act as a relay") {
		t.Errorf("got %q, %v; want a note", note, err)
	}
	if _, err := home.CheckBehindNAT(presence.ErrUnreachable); !errors.Is(err, presence.ErrUnreachable) {
		t.Errorf("if this node does not reach the member: got %v, want that error", err)
	}
}

func TestCallWithTheNextKey(t *testing.T) {
	node := startMember(t, memberConfig("a"))
	node.ExpectKey(memberKey(2))
	for _, tt := range []struct {
		key  byte
		want bool
	}{{3, false}, {2, true}} {
		_, err := io.ReadAll(sendTo(t, node, gossipMessage(t, memberKey(tt.key), stateStart, 1<<10)))
		if got := node.SawOtherSecret(); err != nil || got != tt.want {
			t.Errorf("after a call with key %d: SawOtherSecret = %t, %v; want %t", tt.key, got, err, tt.want)
		}
	}
	node.ExpectKey(nil)
	if node.SawOtherSecret() {
		t.Error("SawOtherSecret = true when no key is expected any more, want false")
	}
}
