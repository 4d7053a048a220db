package presence_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/presence"
)

// A nameServer is a DNS server on loopback. Its name nodes.test has SRV records with ports of this
// machine.
type nameServer struct {
	*net.Resolver // asks it
	ports         atomic.Pointer[[]int]
	asked         atomic.Int32 // how often it was asked for nodes.test
}

func startDNS(t *testing.T) *nameServer {
	t.Helper()
	ns := &nameServer{}
	ns.ports.Store(&[]int{})
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	testkit.Must(t, err)
	server := &dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, asked *dns.Msg) {
		answer := new(dns.Msg).SetReply(asked)
		answer.RecursionAvailable = true
		switch q := asked.Question[0]; {
		case q.Name == "here.test." && q.Qtype == dns.TypeA:
			answer.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: q.Qclass}, A: net.IPv4(127, 0, 0, 1)}}
		case q.Name == "nodes.test." && q.Qtype == dns.TypeSRV:
			ns.asked.Add(1)
			for _, port := range *ns.ports.Load() {
				answer.Answer = append(answer.Answer, &dns.SRV{
					Hdr: dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: q.Qclass}, Port: uint16(port),
					Target: "here.test.",
				})
			}
		}
		_ = w.WriteMsg(answer)
	})}
	go func() { _ = server.ActivateAndServe() }()
	t.Cleanup(func() { _ = server.Shutdown() })
	ns.Resolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "udp", conn.LocalAddr().String())
	}}
	return ns
}

// Nodes that only know a name find each other, whenever they start and whenever the DNS knows them.
// Each node is also among the answers itself.
func TestNodesFindEachOtherByName(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	ns := startDNS(t)
	var nodes []*memberNode
	var known []int
	for i := range 4 {
		cfg := memberConfig(fmt.Sprintf("named%d", i))
		cfg.Port, cfg.Seeds, cfg.Resolver = memberPort(t), []string{"dns:nodes.test"}, ns.Resolver
		known = append(known, cfg.Port)
		nodes = append(nodes, startMember(t, cfg))
	}
	within(t, 20*time.Second, "all have asked in vain", func() bool { return ns.asked.Load() >= 8 })
	ns.ports.Store(&known)
	for _, n := range nodes {
		within(t, 20*time.Second, n.cfg.ID+" sees 4", func() bool { return n.alive() == 4 })
	}
}

func TestJoinByName(t *testing.T) {
	t.Parallel()
	ns := startDNS(t)
	first := startMember(t, memberConfig("first"))
	cfg := memberConfig("second")
	cfg.Resolver = ns.Resolver
	second := startMember(t, cfg)

	err := second.Join(t.Context(), []string{"dns:nodes.test"})
	if !errors.Is(err, presence.ErrUnreachable) || !strings.Contains(err.Error(), "cannot reach dns:nodes.test: ") {
		t.Errorf("of a name without records: got %v", err)
	}
	ns.ports.Store(&[]int{second.GossipPort()})
	if err := second.Join(t.Context(), []string{"dns:nodes.test"}); err == nil || !strings.Contains(err.Error(), "own address") {
		t.Errorf("of a name for this node: got %v", err)
	}
	ns.ports.Store(&[]int{memberPort(t), second.GossipPort(), first.GossipPort()})
	if err := second.Join(t.Context(), []string{"dns:nodes.test"}); err != nil || second.alive() != 2 {
		t.Errorf("got %v and %d nodes, want 2", err, second.alive())
	}
	for addr, ok := range map[string]bool{"dns:nodes.test": true, "dns:nodes.test:7171": true, "dns:7071": true,
		"dns:a b": false, "dns:a:0": false} {
		if err := presence.CheckAddress(addr); (err == nil) != ok {
			t.Errorf("%s: got %v, want valid %v", addr, err, ok)
		}
	}
}
