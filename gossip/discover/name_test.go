package discover_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/discover"
)

// startDNS starts a DNS server on loopback with the given records, and returns a resolver that asks it.
func startDNS(t *testing.T, records ...string) *net.Resolver {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	testkit.Must(t, err)
	server := &dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, asked *dns.Msg) {
		answer, known := new(dns.Msg).SetReply(asked), false
		answer.RecursionAvailable = true
		for _, text := range records {
			rr, err := dns.NewRR(text)
			if err != nil {
				t.Error(err)
			}
			if rr.Header().Name == asked.Question[0].Name {
				known = true
				if rr.Header().Rrtype == asked.Question[0].Qtype {
					answer.Answer = append(answer.Answer, rr)
				}
			}
		}
		if !known {
			answer.Rcode = dns.RcodeNameError
		}
		_ = w.WriteMsg(answer)
	})}
	go func() { _ = server.ActivateAndServe() }()
	t.Cleanup(func() { _ = server.Shutdown() })
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "udp", conn.LocalAddr().String())
	}}
}

func TestParseName(t *testing.T) {
	for text, want := range map[string]string{
		"dns:nodes.example.org":       "{nodes.example.org 0} true",
		"dns:nodes.example.org:17071": "{nodes.example.org 17071} true",
		"dns:_orch._tcp.example.org.": "{_orch._tcp.example.org. 0} true",
		"dns:7071":                    "{ 0} false", // a host called dns
		"nodes.example.org":           "{ 0} false",
	} {
		n, ok, err := discover.ParseName(text)
		if got := fmt.Sprint(struct {
			Host string
			Port uint16
		}(n), ok); got != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", text, got, err, want)
		}
		if ok && n.String() != text {
			t.Errorf("%s is written as %s", text, n)
		}
	}
	for _, bad := range []string{"dns:", "dns:a b", "dns:a:0", "dns:a:70000", "dns:a:b", "dns:-a", "dns:a:1:2", "dns:[::1]:7071"} {
		if _, ok, err := discover.ParseName(bad); !ok || err == nil {
			t.Errorf("%q: got %v, %v, want an error", bad, ok, err)
		}
	}
}

func TestLookup(t *testing.T) {
	r := startDNS(t,
		"plain.test. A 192.0.2.1", "plain.test. A 192.0.2.2", "plain.test. AAAA 2001:db8::1", "plain.test. A 0.0.0.0",
		"ports.test. SRV 0 0 8000 a.test.", "ports.test. SRV 0 0 8001 b.test.", "ports.test. SRV 0 0 8002 gone.test.",
		"both.test. SRV 0 0 8000 a.test.", "both.test. A 192.0.2.10", "both.test. A 192.0.2.3",
		"a.test. A 192.0.2.10", "b.test. AAAA 2001:db8::b",
		"none.test. SRV 0 0 0 .", "text.test. TXT x",
	)
	for name, want := range map[string]string{
		"dns:plain.test":      "192.0.2.1:7071 192.0.2.2:7071 [2001:db8::1]:7071",
		"dns:plain.test:9000": "192.0.2.1:9000 192.0.2.2:9000 [2001:db8::1]:9000",
		"dns:ports.test":      "192.0.2.10:8000 [2001:db8::b]:8001",
		"dns:both.test":       "192.0.2.10:8000 192.0.2.3:7071",
	} {
		n, _, err := discover.ParseName(name)
		testkit.Must(t, err)
		addrs, err := n.Lookup(t.Context(), r, 7071)
		var got []string
		for _, a := range addrs {
			got = append(got, a.String())
		}
		slices.Sort(got)
		if strings.Join(got, " ") != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", name, got, err, want)
		}
	}
	for _, name := range []string{"gone.test", "none.test", "text.test"} {
		addrs, err := discover.Name{Host: name}.Lookup(t.Context(), r, 7071)
		if err == nil || len(addrs) > 0 || !strings.Contains(err.Error(), "dns:"+name+": ") ||
			!strings.Contains(err.Error(), "A, AAAA or SRV records") {
			t.Errorf("%s: got %v, %v, want an error", name, addrs, err)
		}
		t.Log(err)
	}
}
