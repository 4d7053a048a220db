package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/network/mesh"
)

// resolver starts the server that others names are asked from. It answers queries for slow.test only
// when slow is closed, and counts those that have come.
func resolver(t *testing.T) (address string, slow chan struct{}, held *atomic.Int32) {
	t.Helper()
	slow, held = make(chan struct{}), new(atomic.Int32)
	h := dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg).SetReply(q)
		ask := q.Question[0]
		header := dns.RR_Header{Name: ask.Name, Rrtype: ask.Qtype, Class: dns.ClassINET, Ttl: 5}
		switch name := strings.ToLower(ask.Name); {
		case name == "slow.test.":
			held.Add(1)
			<-slow
		case name == "big.test.":
			for range 20 {
				m.Answer = append(m.Answer, &dns.TXT{Hdr: header, Txt: []string{strings.Repeat("x", 100)}})
			}
			if o := q.IsEdns0(); w.LocalAddr().Network() == "udp" && o != nil {
				m.Truncate(int(o.UDPSize()))
			}
		case (strings.HasSuffix(name, ".example.test.") || name == "tasks.example.") && ask.Qtype == dns.TypeA:
			m.Answer = []dns.RR{&dns.A{Hdr: header, A: net.IPv4(192, 0, 2, 7)}}
		default:
			m.Rcode = dns.RcodeNameError
		}
		_ = w.WriteMsg(m)
	})
	return serveDNS(t, h), slow, held
}

// serveDNS starts a DNS server, and returns its address.
func serveDNS(t testing.TB, h dns.Handler) string {
	t.Helper()
	l := testkit.Listen(t)
	packets, err := net.ListenPacket("udp", l.Addr().String())
	for errors.Is(err, syscall.EADDRINUSE) { // the port was free for TCP only
		l = testkit.Listen(t)
		packets, err = net.ListenPacket("udp", l.Addr().String())
	}
	testkit.Must(t, err)
	for _, s := range []*dns.Server{{Listener: l, Handler: h}, {PacketConn: packets, Handler: h}} {
		started := make(chan struct{})
		s.NotifyStartedFunc = func() { close(started) }
		go func() { _ = s.ActivateAndServe() }()
		<-started
		t.Cleanup(func() { _ = s.Shutdown() })
	}
	return l.Addr().String()
}

// ask sends one query.
func (n *node) ask(network string, server netip.Addr, name string, kind uint16, size int) (*dns.Msg, error) {
	return n.askWithin(20*time.Second, network, server, name, kind, size)
}

// never is a time that no test lasts.
const never = 24 * time.Hour

// askWithin is ask, and gives up after that time.
func (n *node) askWithin(limit time.Duration, network string, server netip.Addr, name string, kind uint16, size int) (*dns.Msg, error) {
	c, err := n.gateway.Load().connect(n.t.Context(), network, netip.AddrPortFrom(server, 53))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	q := new(dns.Msg).SetQuestion(name, kind)
	if size > 0 {
		q.SetEdns0(uint16(size), false)
	}
	client := &dns.Client{Timeout: limit}
	m, _, err := client.ExchangeWithConnContext(context.Background(), q, &dns.Conn{Conn: c, UDPSize: dns.MaxMsgSize})
	return m, err
}

func TestDNS(t *testing.T) {
	upstream, slow, held := resolver(t)
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), upstream)
	n.WaitForServers(never)
	mail, www := service("shop", "mail", nil), service("shop", "www", nil)
	mail.Hostname, www.Hostname = "Mail.lan", "www.example.test"
	n.Set([]api.NamedService{service("shop", "db", nil), mail, www}, nil)
	shop := n.prepare("shop")
	db := n.address(shop, "db")
	post := n.address(shop, "mail")
	known := "NOERROR " + db.String()
	for _, c := range []struct {
		network, name string
		kind          uint16
		size          int
		want          string
	}{
		{"udp", "db.", dns.TypeA, 0, known},
		{"udp", "DB.Shop.", dns.TypeA, 1232, known + " edns"},
		{"tcp", "shop_db_1.", dns.TypeA, 0, known},
		{"udp", "tasks.db.", dns.TypeA, 0, "NXDOMAIN"},      // it has none
		{"udp", "tasks.example.", dns.TypeA, 0, "NXDOMAIN"}, // of which the resolver says otherwise
		{"udp", "mail.LAN.", dns.TypeA, 0, "NOERROR " + post.String()},
		{"udp", "mail.lan.", dns.TypeAAAA, 0, "NOERROR"},
		{"udp", "www.example.test.", dns.TypeA, 0, "NOERROR 192.0.2.7"},
		{"udp", "db.", dns.TypeAAAA, 0, "NOERROR"},
		{"udp", "db.", dns.TypeMX, 0, "NOERROR"},
		{"udp", "bd.", dns.TypeA, 0, "NXDOMAIN"},
		{"udp", "a.example.test.", dns.TypeA, 0, "NOERROR 192.0.2.7"},
		{"tcp", "a.example.test.", dns.TypeA, 0, "NOERROR 192.0.2.7"},
		{"udp", "db.nowhere.", dns.TypeA, 0, "NXDOMAIN"},
		{"udp", "big.test.", dns.TypeTXT, 0, "NOERROR truncated to 512"},
		{"udp", "big.test.", dns.TypeTXT, 1232, "NOERROR truncated to 1232"},
		{"udp", "big.test.", dns.TypeTXT, 4096, "NOERROR 20 records"},
		{"tcp", "big.test.", dns.TypeTXT, 0, "NOERROR 20 records"},
	} {
		m, err := n.ask(c.network, shop, c.name, c.kind, c.size)
		if err != nil {
			t.Errorf("%s %s: %v", c.network, c.name, err)
			continue
		}
		got := dns.RcodeToString[m.Rcode]
		m.Compress = true // as it was sent
		switch {
		case m.Truncated && m.Len() <= max(c.size, 512):
			got += fmt.Sprintf(" truncated to %d", max(c.size, 512))
		case len(m.Answer) > 1:
			got += fmt.Sprintf(" %d records", len(m.Answer))
		case len(m.Answer) == 1:
			got += " " + m.Answer[0].(*dns.A).A.String()
		}
		if c.name == "DB.Shop." && m.IsEdns0() != nil {
			got += " edns"
		}
		if got != c.want {
			t.Errorf("%s %s %s: got %q, want %q", c.network, c.name, dns.TypeToString[c.kind], got, c.want)
		}
	}

	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer close(slow)
	for range 50 {
		waiting.Go(func() {
			if m, err := n.askWithin(never, "udp", shop, "slow.test.", dns.TypeA, 0); err != nil || m.Rcode != dns.RcodeSuccess {
				t.Errorf("a slow query: %v, %v", m, err)
			}
		})
	}
	testkit.Await(t, "all slow queries at the server", func() bool { return held.Load() == 50 })
	for i := range 200 { // the slow ones hold up nobody
		name := fmt.Sprintf("h%d.example.test.", i)
		if m, err := n.ask("udp", shop, name, dns.TypeA, 0); err != nil || len(m.Answer) != 1 || m.Answer[0].Header().Name != name {
			t.Fatalf("%s: %v, %v", name, m, err)
		}
	}
}

// TestNewServerOfTheMachine changes the DNS servers of the machine while tasks ask.
func TestNewServerOfTheMachine(t *testing.T) {
	named := func(name string) string { // a server that says its name
		return serveDNS(t, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
			m := new(dns.Msg).SetReply(q)
			m.Answer = []dns.RR{
				&dns.TXT{Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeTXT, Class: dns.ClassINET}, Txt: []string{name}},
			}
			_ = w.WriteMsg(m)
		}))
	}
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), named("engine"))
	n.Set(nil, nil)
	shop := n.prepare("shop")
	first, second := named("first"), named("second")
	for _, c := range []struct {
		servers []string
		name    string
		want    string
	}{
		{[]string{first}, "www.example.org.", "first"},
		{[]string{second, first}, "www.example.org.", "second"},
		{nil, "www.example.org.", "engine"},
		{[]string{first}, "5.1.7.10.in-addr.arpa.", "first"},
		{[]string{first}, "5.1.8.10.IN-ADDR.arpa.", "first"},
		{[]string{first}, "5.9.7.10.in-addr.arpa.", "engine"}, // a container
		{[]string{first}, "5.8.7.10.in-addr.arpa.", "engine"}, // the gateway
	} {
		n.resolvers.Store(&c.servers)
		for _, network := range []string{"udp", "tcp"} {
			m, err := n.ask(network, shop, c.name, dns.TypeTXT, 0)
			if err != nil || len(m.Answer) != 1 || m.Answer[0].(*dns.TXT).Txt[0] != c.want {
				t.Errorf("%s over %s, while the machine has the servers %q: %v (%v), want an answer of %s",
					c.name, network, c.servers, m, err, c.want)
			}
		}
	}
}

// TestServersThatFail has the machine name three servers.
func TestServersThatFail(t *testing.T) {
	type server struct {
		after time.Duration
		code  int // -1 is no answer
	}
	for what, c := range map[string]struct {
		servers []server
		want    int
		after   time.Duration
	}{
		"the first answers":       {[]server{{100 * time.Millisecond, 0}, {0, 3}, {0, 3}}, 0, 100 * time.Millisecond},
		"the first is slow":       {[]server{{1200 * time.Millisecond, 0}, {time.Second, 3}, {0, 3}}, 0, 1200 * time.Millisecond},
		"the first is dead":       {[]server{{time.Hour, -1}, {0, 3}, {0, 0}}, 3, time.Second},
		"the first refuses":       {[]server{{0, dns.RcodeRefused}, {0, 0}, {0, 3}}, 0, 0},
		"nobody runs there":       {[]server{{0, -1}, {0, -1}, {10 * time.Millisecond, 0}}, 0, 10 * time.Millisecond},
		"all fail":                {[]server{{0, 2}, {0, -1}, {0, -1}}, 2, 0},
		"none answers":            {[]server{{time.Hour, -1}, {time.Hour, -1}, {time.Hour, -1}}, -1, 5 * time.Second},
		"one fails, none answers": {[]server{{0, 5}, {time.Hour, -1}, {time.Hour, -1}}, 5, 5 * time.Second},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			began := time.Now()
			got := mesh.AskAll(ctx, []string{"0", "1", "2"}, func(at string) *dns.Msg {
				s := c.servers[at[0]-'0']
				select {
				case <-time.After(s.after):
				case <-ctx.Done():
					return nil
				}
				if s.code < 0 {
					return nil
				}
				return &dns.Msg{Rcode: s.code}
			})
			code := -1
			if got != nil {
				code = got.Rcode
			}
			if took := time.Since(began); code != c.want || took != c.after {
				t.Errorf("%s: code %d after %s, want %d after %s", what, code, took, c.want, c.after)
			}
		})
	}
}

// TestOwnName has tasks that have just started ask for names whose answer depends on who asks.
func TestOwnName(t *testing.T) {
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), "")
	app := service("wiki", "app", nil)
	app.Networks = []string{"proxy"}
	n.Set([]api.NamedService{
		service("edge", "master", nil, task("edge-master.0@1", "n1")), service("edge", "db", nil, task("edge-db.0@1", "n2")),
		app,
	}, nil)
	edge := n.prepare("edge")
	db := n.address(edge, "db")
	self := netip.MustParseAddr("127.0.0.1") // from which the test asks
	for _, c := range []struct {
		name string
		task mesh.Task
		own  bool
	}{
		{"master", mesh.Task{ID: "edge-master.0@1", Job: "edge-master", Only: true}, true},
		{"edge-master.edge", mesh.Task{ID: "edge-master.0@1", Job: "edge-master", Only: true}, true},
		{"master", mesh.Task{ID: "edge-master.0@1", Job: "edge-master"}, false}, // there are others
		{"master", mesh.Task{ID: "edge-other.0@1", Job: "edge-other", Only: true}, false},
		{"app", mesh.Task{ID: "edge-other.0@1", Job: "edge-other", Networks: []string{"proxy"}}, false},
	} {
		n.SetTasks(nil)
		got := make(chan netip.Addr)
		go func() {
			a, err := n.lookup(edge, c.name)
			if err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
			got <- a
		}()
		if a, err := n.lookup(edge, "db"); err != nil || a != db { // it is the same for all, so nobody waits
			t.Errorf("db is %s (%v), want %s", a, err, db)
		}
		c.task.Project, c.task.Address = "edge", self
		n.SetTasks([]mesh.Task{c.task})
		if a := <-got; (a == self) != c.own {
			t.Errorf("%s is %s for %+v", c.name, a, c.task)
		}
	}
}

// TestGreedyTask has a task ask for names that nobody answers, and keep its connections open.
func TestGreedyTask(t *testing.T) {
	upstream, slow, _ := resolver(t)
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), upstream)
	n.LimitDNS(4)
	n.Set(nil, nil)
	shop := n.prepare("shop")
	greedy := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	var asked sync.WaitGroup
	n.gateway.Load().mu.Lock()
	at := n.gateway.Load().real["tcp "+netip.AddrPortFrom(shop, 53).String()]
	n.gateway.Load().mu.Unlock()
	for range 20 {
		c, err := greedy.DialContext(t.Context(), "tcp", at)
		testkit.Must(t, err)
		defer c.Close()
		asked.Go(func() {
			q := new(dns.Msg).SetQuestion("slow.test.", dns.TypeA)
			conn := &dns.Conn{Conn: c}
			if conn.WriteMsg(q) == nil {
				_, _ = conn.ReadMsg() // a failure, or the end
			}
		})
	}
	for _, network := range []string{"udp", "tcp", "udp", "tcp"} {
		if m, err := n.ask(network, shop, "a.example.test.", dns.TypeA, 0); err != nil || len(m.Answer) != 1 {
			t.Errorf("another task that asks over %s: %v (%v), want an answer", network, m, err)
		}
	}
	close(slow)
	asked.Wait()
}
