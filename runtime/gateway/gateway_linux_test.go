package gateway_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/gateway"
)

// addresses are those of the gateway. Every machine has them on its loopback device.
var addresses = netip.MustParsePrefix("127.77.0.0/24")

// serve runs the program until the test ends, and returns the path of its socket.
func serve(t *testing.T, takeOver time.Duration) string {
	t.Helper()
	return serveAt(t, gateway.Pace{TakeOver: takeOver, Absence: time.Minute})
}

func serveAt(t *testing.T, p gateway.Pace) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "gw")
	testkit.Must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	path, ended := filepath.Join(dir, "s"), make(chan error)
	go func() { ended <- gateway.ServeHere(ctx, path, addresses, p) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("serve: %v", err)
		}
		os.RemoveAll(dir)
	})
	return path
}

// open connects to the program, which may be just starting.
func open(t *testing.T, path string) runtime.Gateway {
	t.Helper()
	var g runtime.Gateway
	testkit.Await(t, "the gateway answers", func() (ok bool) {
		var err error
		g, err = gateway.Open(t.Context(), path)
		return err == nil
	})
	t.Cleanup(func() { g.Close() })
	return g
}

// freePort returns a TCP port of db that nobody has.
func freePort(t *testing.T, db string) netip.AddrPort {
	t.Helper()
	l, err := net.Listen("tcp", db+":0")
	testkit.Must(t, err)
	defer l.Close()
	return netip.MustParseAddrPort(l.Addr().String())
}

// send sends a datagram from a socket that is open until the test ends, and returns that.
func send(t *testing.T, to string, b []byte) net.Conn {
	t.Helper()
	c, err := net.Dial("udp", to)
	testkit.Must(t, err)
	t.Cleanup(func() { c.Close() })
	_, err = c.Write(b)
	testkit.Must(t, err)
	return c
}

// leave has an agent listen for datagrams, and go.
func leave(t *testing.T, path string, ports ...netip.AddrPort) {
	t.Helper()
	g := open(t, path)
	for _, at := range ports {
		_, err := g.ListenPacket(at)
		testkit.Must(t, err)
	}
	g.Close()
}

// TestTakeOver has an agent leave its listeners to the next one, which asks for one of two.
func TestTakeOver(t *testing.T) {
	testkit.Long(t)
	path := serve(t, 3*time.Second) // the next agent has to ask within that time
	kept, dropped := freePort(t, "127.77.0.2"), freePort(t, "127.77.0.3")
	first := open(t, path)
	for _, at := range []netip.AddrPort{kept, dropped} {
		if _, err := first.Listen(at); err != nil {
			t.Fatalf("Listen: %v", err)
		}
	}
	if _, err := first.Listen(kept); err == nil || !strings.Contains(err.Error(), "address already in use") {
		t.Errorf("Listen for the second time: %v, want that it is in use", err)
	}
	first.Close()
	waiting, err := net.Dial("tcp", kept.String())
	if err != nil {
		t.Fatalf("connect while there is no agent: %v", err)
	}
	defer waiting.Close()

	second := open(t, path)
	l, err := second.Listen(kept)
	if err != nil {
		t.Fatalf("Listen as the next agent: %v", err)
	}
	c, err := l.Accept()
	testkit.Must(t, err)
	c.Close()
	if b, err := io.ReadAll(waiting); err != nil || len(b) != 0 {
		t.Errorf("the connection that waited has read %q, %v, want its end", b, err)
	}
	refused := func(at netip.AddrPort) func() bool {
		return func() bool {
			c, err := second.Dial(t.Context(), netip.AddrPort{}, at)
			if err == nil {
				c.Close()
			}
			return errors.Is(err, syscall.ECONNREFUSED)
		}
	}
	testkit.Await(t, "the other port is closed", refused(dropped))
	if refused(kept)() {
		t.Error("the port that was taken over is closed as well")
	}
	if err := l.Close(); err != nil || !refused(kept)() {
		t.Errorf("Close: %v, want that the port is closed", err)
	}
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept after Close: %v, want net.ErrClosed", err)
	}
}

// TestPackets sends a query to a socket that listens, and another from a socket of the gateway.
func TestPackets(t *testing.T) {
	g := open(t, serve(t, time.Minute))
	server, err := g.ListenPacket(freePort(t, "127.77.0.2"))
	testkit.Must(t, err)
	client := send(t, server.LocalAddr().String(), []byte("who?"))
	b := make([]byte, 10)
	if n, from, err := server.ReadFrom(b); err != nil || string(b[:n]) != "who?" || from.String() != client.LocalAddr().String() {
		t.Errorf("got %q from %v, %v", b[:n], from, err)
	}
	inside, err := g.DialPacket(netip.MustParseAddrPort(server.LocalAddr().String()))
	testkit.Must(t, err)
	defer inside.Close()
	if _, is := inside.(*net.UDPConn); !is {
		t.Errorf("DialPacket returns a %T, want a *net.UDPConn", inside)
	}
	if _, err := inside.Write([]byte("and who?")); err != nil {
		t.Fatal(err)
	}
	if n, from, err := server.ReadFrom(b); err != nil || string(b[:n]) != "and who?" {
		t.Errorf("got %q from %v, %v", b[:n], from, err)
	} else if _, err := server.WriteTo([]byte("me"), from); err != nil {
		t.Error(err)
	}
	if n, err := inside.Read(b); err != nil || string(b[:n]) != "me" {
		t.Errorf("the answer is %q, %v, want me", b[:n], err)
	}
}

// TestWaitingPackets wants datagrams of an agent that has gone to wait for the next one, also when the program answers
// DNS queries meanwhile.
func TestWaitingPackets(t *testing.T) {
	at, queries := freePort(t, "127.77.0.6"), freePort(t, "127.77.0.7")
	for queries.Port() == at.Port() {
		queries = freePort(t, "127.77.0.7")
	}
	path := serveAt(t, gateway.Pace{TakeOver: time.Minute, DNS: netip.MustParseAddrPort("127.0.0.1:1"), Queries: queries.Port()})
	leave(t, path, at, queries)
	if _, err := dns.Exchange(new(dns.Msg).SetQuestion("db.", dns.TypeA), queries.String()); err != nil {
		t.Fatalf("the program does not answer queries: %v", err)
	}
	query, err := new(dns.Msg).SetQuestion("db.", dns.TypeA).Pack() // it looks like one
	testkit.Must(t, err)
	send(t, at.String(), query)
	c, err := open(t, path).ListenPacket(at)
	testkit.Must(t, err)
	b := make([]byte, 100)
	if n, _, err := c.ReadFrom(b); err != nil || !bytes.Equal(b[:n], query) {
		t.Errorf("the next agent reads %q, %v, want what came before it", b[:n], err)
	}
}

func TestBadRequests(t *testing.T) {
	path := serve(t, time.Minute)
	g := open(t, path)
	for at, want := range map[string]string{
		"127.77.1.2:80":      "invalid gateway address",
		"127.77.0.255:80":    "invalid gateway address",
		"[::1]:80":           "invalid gateway address",
		"[::ffff:7f4d:2]:80": "invalid gateway address",
		"127.77.0.2:0":       "port 0",
	} {
		if _, err := g.Listen(netip.MustParseAddrPort(at)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Listen(%s): %v, want %q", at, err, want)
		}
	}
	c, err := net.Dial("unixpacket", path)
	testkit.Must(t, err)
	defer c.Close()
	b := make([]byte, 1000)
	for _, request := range []string{
		"", "listen", "listen tcp", "listen tcp db:80", "open tcp 127.77.0.2:80", "socket sctp", strings.Repeat("x", 600),
	} {
		if n, err := c.Read(b); err != nil || string(b[:n]) == "ok" {
			t.Fatalf("before %q the program has said %q, %v", request, b[:n], err)
		}
		if request == "" {
			request = "\n"
		}
		if _, err := c.Write([]byte(request)); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDial gives up when the context ends.
func TestDial(t *testing.T) {
	g := open(t, serve(t, time.Minute))
	full, err := g.Listen(freePort(t, "127.77.0.2"))
	testkit.Must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := g.Dial(ctx, netip.AddrPort{}, netip.MustParseAddrPort(full.Addr().String())); !errors.Is(err, context.Canceled) {
		t.Errorf("Dial: %v, want the context's error", err)
	}
	g.Close()
	if _, err := g.Dial(t.Context(), netip.AddrPort{}, netip.MustParseAddrPort(full.Addr().String())); err == nil {
		t.Error("Dial after Close has worked")
	}
	if err := full.Close(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Close of a listener after that of the gateway: %v, want net.ErrClosed", err)
	}
}

// TestNoAgent wants the program to answer DNS queries when no agent does, but not for services, and to
// leave them to the next agent.
func TestNoAgent(t *testing.T) {
	outside, err := net.ListenPacket("udp", "127.0.0.1:0")
	testkit.Must(t, err)
	resolver := &dns.Server{PacketConn: outside, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		if q.Question[0].Name != "silent.test." {
			_ = w.WriteMsg(new(dns.Msg).SetRcode(q, dns.RcodeNameError)) // without an answer the test fails
		}
	})}
	go func() { _ = resolver.ActivateAndServe() }() // until the socket is closed
	t.Cleanup(func() { outside.Close() })
	at := freePort(t, "127.77.0.5")
	path := serveAt(t, gateway.Pace{TakeOver: time.Minute, DNS: netip.MustParseAddrPort(outside.LocalAddr().String()), Queries: at.Port()})
	leave(t, path, at)
	ask := func(name string) int {
		m, err := dns.Exchange(new(dns.Msg).SetQuestion(name, dns.TypeA), at.String())
		if err != nil {
			return -1
		}
		return m.Rcode
	}
	greedy, err := (&net.Dialer{LocalAddr: &net.UDPAddr{IP: net.IPv4(127, 0, 0, 2)}}).Dial("udp", at.String())
	testkit.Must(t, err)
	defer greedy.Close()
	for range 200 {
		testkit.Must(t, (&dns.Conn{Conn: greedy}).WriteMsg(new(dns.Msg).SetQuestion("silent.test.", dns.TypeA)))
	}
	for _, name := range []string{"tasks.db.", "0.tasks.db."} {
		if code := ask(name); code != dns.RcodeServerFailure {
			t.Errorf("without an agent, the code for %s is %d, want %d", name, code, dns.RcodeServerFailure)
		}
	}
	if outside, service := ask("example.org."), ask("db."); outside != dns.RcodeNameError || service != dns.RcodeServerFailure {
		t.Errorf("without an agent, the codes are %d and %d, want that of the server and %d", outside, service, dns.RcodeServerFailure)
	}

	c, err := open(t, path).ListenPacket(at)
	testkit.Must(t, err)
	send(t, at.String(), []byte("for the agent"))
	buf := make([]byte, 100)
	if n, _, err := c.ReadFrom(buf); err != nil || string(buf[:n]) != "for the agent" {
		t.Errorf("the next agent reads %q, %v", buf[:n], err)
	}
}
