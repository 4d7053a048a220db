package presence_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// memberNode is a Membership that runs in a test.
type memberNode struct {
	*presence.Membership
	cfg    presence.Config
	name   string // on a simulated network
	cancel context.CancelFunc
	done   chan error
}

func memberKey(fill byte) []byte { return bytes.Repeat([]byte{fill}, 32) }

// memberConfig configures a node on loopback with any free port.
func memberConfig(id string) presence.Config {
	return presence.Config{
		ID: id, Boot: memberBoot(), Started: time.Now(), Bind: "127.0.0.1",
		Key: memberKey(1), Profile: presence.ProfileFast, PeerPort: 1, Log: testkit.Quiet(),
	}
}

func memberBoot() string { return fmt.Sprintf("b%d", time.Now().UnixNano()) }

// memberPort returns a port that is free for TCP and UDP, and that no other test gets.
func memberPort(t *testing.T) int {
	t.Helper()
	for {
		if port := testkit.FreePort(t); presence.CheckPort(t.Context(), "udp", "127.0.0.1", port, "") == nil {
			return port
		}
	}
}

// startMember opens and runs a node. It is stopped without a Leave, like after a crash, by stop or
// at the end of the test.
func startMember(t *testing.T, cfg presence.Config) *memberNode {
	t.Helper()
	return startMemberOf(t, cfg, wire.MinVersion, wire.MaxVersion)
}

// startMemberOf is startMember for a release with these protocol versions.
func startMemberOf(t *testing.T, cfg presence.Config, oldest, newest int) *memberNode {
	t.Helper()
	m, err := presence.New(cfg)
	testkit.Must(t, err)
	m.Speak(oldest, newest)
	testkit.Must(t, m.Open(t.Context()))
	ctx, cancel := context.WithCancel(context.Background())
	n := &memberNode{Membership: m, cfg: cfg, cancel: cancel, done: make(chan error, 1)}
	go func() { n.done <- m.Run(ctx) }()
	t.Cleanup(func() { n.stop(t) })
	return n
}

func (n *memberNode) stop(t *testing.T) {
	if n.cancel == nil {
		return
	}
	n.cancel()
	n.cancel = nil
	if err := <-n.done; err != nil {
		t.Errorf("run of %s: %v", n.cfg.ID, err)
	}
	if n.cfg.Host != nil {
		_ = n.cfg.Host.Close()
	}
}

func (n *memberNode) gossipAddr() string { return fmt.Sprintf("127.0.0.1:%d", n.GossipPort()) }

func (n *memberNode) join(t *testing.T, to *memberNode) {
	t.Helper()
	if err := n.Join(t.Context(), []string{to.gossipAddr()}); err != nil {
		t.Fatalf("join: %v", err)
	}
}

// statusOf returns the statuses of all boots of an ID in n's view, in the order of their starts.
func (n *memberNode) statusOf(id string) string {
	var s []string
	for _, m := range n.Members() {
		if m.ID == id {
			s = append(s, string(m.Status))
		}
	}
	return strings.Join(s, ",")
}

func (n *memberNode) connected(to peer.ID) bool {
	return n.cfg.Host.Network().Connectedness(to) == network.Connected
}

func (n *memberNode) alive() int {
	count := 0
	for _, m := range members.Newest(n.Members()) {
		if m.Status == members.Alive {
			count++
		}
	}
	return count
}

// within polls until ok returns true, in real or in virtual time, and returns how long that took.
func within(t *testing.T, limit time.Duration, what string, ok func() bool) time.Duration {
	t.Helper()
	start := time.Now()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for ; !ok(); <-tick.C {
		if time.Since(start) > limit {
			t.Fatalf("not within %v: %s", limit, what)
		}
	}
	return time.Since(start)
}

// memberWithHost configures a node with a real libp2p host on loopback.
func memberWithHost(t *testing.T) presence.Config {
	t.Helper()
	h := p2ptest.New(t)
	cfg := memberConfig(h.ID().String())
	cfg.Host, cfg.PeerPort = h, tcpPort(t, h)
	return cfg
}

// tcpPort returns the port of a host on loopback.
func tcpPort(t *testing.T, h host.Host) (port int) {
	t.Helper()
	_, err := fmt.Sscanf(h.Addrs()[0].String(), "/ip4/127.0.0.1/tcp/%d", &port)
	testkit.Must(t, err)
	return port
}

// frameOf returns a frame: b, preceded by its length.
func frameOf(b string) []byte {
	return append(binary.AppendUvarint(nil, uint64(len(b))), b...)
}
