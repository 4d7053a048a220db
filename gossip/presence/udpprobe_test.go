package presence_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/presence"
)

// startProber runs a prober on loopback until the end of the test, and returns its address. Nobody
// reads its packets.
func startProber(t *testing.T, key byte, name string) (*presence.TestUDPProber, netip.AddrPort) {
	t.Helper()
	u, err := presence.NewTestUDPProber(memberKey(key), name)
	testkit.Must(t, err)
	var forward sync.WaitGroup
	forward.Go(u.Forward)
	t.Cleanup(func() {
		if err := u.Shutdown(); err != nil {
			t.Errorf("shutdown: %v", err)
		}
		forward.Wait()
	})
	return u, netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(u.Port()))
}

// udpSocket returns a socket of another program, and its address.
func udpSocket(t testing.TB) (net.PacketConn, netip.AddrPort) {
	t.Helper()
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	testkit.Must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c, c.LocalAddr().(*net.UDPAddr).AddrPort()
}

func udpSend(t *testing.T, c net.PacketConn, to netip.AddrPort, b []byte) {
	t.Helper()
	if _, err := c.WriteTo(b, net.UDPAddrFromAddrPort(to)); err != nil {
		t.Fatal(err)
	}
}

// udpReceive reads one datagram.
func udpReceive(t *testing.T, c net.PacketConn) ([]byte, netip.AddrPort) {
	t.Helper()
	testkit.Must(t, c.SetReadDeadline(time.Now().Add(20*time.Second)))
	buf := make([]byte, 1<<16)
	n, from, err := c.ReadFrom(buf)
	if err != nil {
		t.Fatalf("nothing was received: %v", err)
	}
	return buf[:n], from.(*net.UDPAddr).AddrPort()
}

func TestUDPProbe(t *testing.T) {
	t.Parallel()
	helper, _ := startProber(t, 1, "helper")
	_, asker := startProber(t, 1, "asker")
	_, stranger := startProber(t, 2, "asker")
	_, nobody := udpSocket(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if !helper.Probe(ctx, asker, "asker") {
		t.Error("an open port does not answer")
	}
	for what, probe := range map[string]func(context.Context) bool{
		"a port that nobody serves": func(ctx context.Context) bool { return helper.Probe(ctx, nobody, "asker") },
		"a node with another key":   func(ctx context.Context) bool { return helper.Probe(ctx, stranger, "asker") },
		"another boot":              func(ctx context.Context) bool { return helper.Probe(ctx, asker, "asker2") },
		"a node that cannot send": func(ctx context.Context) bool {
			return helper.Probe(ctx, netip.MustParseAddrPort("[2001:db8::1]:7"), "asker") // the socket is for IPv4
		},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			const limit = 400 * time.Millisecond
			start := time.Now() // before the timeout of ctx begins
			ctx, cancel := context.WithTimeout(context.Background(), limit)
			defer cancel()
			if probe(ctx) {
				t.Error("it answers")
			}
			if took := time.Since(start); took < limit || took > limit+10*time.Second {
				t.Errorf("the probe failed after %v, want %v", took, limit)
			}
		})
	}
}

// TestUDPProbeOnTheWire stands between two nodes. It delays a probe until several copies have
// arrived, and sends changed and repeated datagrams.
func TestUDPProbeOnTheWire(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	helper, _ := startProber(t, 1, "helper")
	_, asker := startProber(t, 1, "asker")
	relay, at := udpSocket(t)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	result := make(chan bool, 1)
	go func() { result <- helper.Probe(ctx, at, "asker") }()
	var ask []byte
	var from netip.AddrPort
	for range 5 {
		ask, from = udpReceive(t, relay)
	}
	for i := len("orch-udp"); i < len(ask); i++ { // damaged probes must not be answered
		bad := bytes.Clone(ask)
		bad[i] ^= 1
		udpSend(t, relay, asker, bad)
		udpSend(t, relay, asker, ask[:i])
	}
	udpSend(t, relay, asker, append(bytes.Clone(ask), 0))
	udpSend(t, relay, asker, ask)
	answer, sender := udpReceive(t, relay)
	for sender != asker { // more copies of the probe
		answer, sender = udpReceive(t, relay)
	}
	if len(answer) != len(ask) || bytes.Equal(answer, ask) {
		t.Errorf("%d bytes were answered with %d, want as many, and others", len(ask), len(answer))
	}
	bad := bytes.Clone(answer)
	bad[len(bad)-1] ^= 1
	udpSend(t, relay, from, bad)
	udpSend(t, relay, from, ask)
	udpSend(t, relay, from, answer[:len(answer)-1])
	select {
	case <-result:
		t.Error("the probe ended with no whole answer")
	default:
	}
	udpSend(t, relay, from, answer)
	if !<-result {
		t.Error("the late answer does not count")
	}
	udpSend(t, relay, from, answer) // an answer after the end of the probe
	if !helper.Probe(ctx, asker, "asker") {
		t.Error("the next probe fails")
	}
}

func TestUDPProberPassesPacketsOn(t *testing.T) {
	t.Parallel()
	helper, _ := startProber(t, 1, "helper")
	u, to := startProber(t, 1, "asker")
	c, from := udpSocket(t)
	for _, want := range []string{"\xf4\x04orch...", "x", "orch-ud", "orch-tcp" + string(make([]byte, 49)),
		string(bytes.Repeat([]byte("big"), 9000))} {
		udpSend(t, c, to, []byte("orch-udp"))      // one of orch's own, and not for memberlist
		udpSend(t, c, to, []byte("orch-udp junk")) // the same
		udpSend(t, c, to, []byte(want))
		select {
		case p := <-u.PacketCh():
			if string(p.Buf) != want || p.From.String() != from.String() || p.Timestamp.IsZero() {
				t.Errorf("got %d bytes %.20q of %v, want %d bytes %.20q of %v", len(p.Buf), p.Buf, p.From, len(want), want, from)
			}
		case <-time.After(20 * time.Second):
			t.Fatalf("%.20q was not passed on", want)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if !helper.Probe(ctx, to, "asker") {
		t.Error("a probe among other packets is not answered")
	}
	udpSend(t, c, to, []byte("a packet that nobody takes does not keep the port from closing"))
}

// FuzzUDPProbe sends any datagram to the gossip port while a probe is open. Only the right answer
// may end the probe, and only probes of this boot may be answered.
func FuzzUDPProbe(f *testing.F) {
	u, err := presence.NewTestUDPProber(memberKey(1), "me")
	testkit.Must(f, err)
	f.Cleanup(func() { _ = u.Shutdown() })
	asker, _ := udpSocket(f)
	asked, last := presence.TestUDPNonce{1}, presence.TestUDPNonce{2}
	for _, b := range [][]byte{
		u.Datagram(presence.TestUDPAsk, asked, "me"), u.Datagram(presence.TestUDPAsk, asked, "you"),
		u.Datagram(presence.TestUDPAnswer, asked, "you"),
		u.Datagram(presence.TestUDPAnswer, asked, "me"), u.Datagram(presence.TestUDPAnswer, last, "you"), u.Datagram('x', asked, "me"),
		[]byte("orch-udp"), []byte("\xf4\x04orch"), nil,
	} {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		ours, answered := u.Take(b, asker.LocalAddr(), asked, "you")
		if want := bytes.HasPrefix(b, []byte("orch-udp")); ours != want {
			t.Errorf("%q is taken for one of ours: %v, want %v", b, ours, want)
		}
		if want := bytes.Equal(b, u.Datagram(presence.TestUDPAnswer, asked, "you")); answered != want {
			t.Errorf("%q is taken for the answer: %v, want %v", b, answered, want)
		}
		var answers [][]byte // the last one is the answer to a probe that is sent at the end
		var nonce presence.TestUDPNonce
		copy(nonce[:], b[min(len(b), 9):])
		if bytes.Equal(b, u.Datagram(presence.TestUDPAsk, nonce, "me")) {
			answers = append(answers, u.Datagram(presence.TestUDPAnswer, nonce, "me"))
		}
		answers = append(answers, u.Datagram(presence.TestUDPAnswer, last, "me"))
		u.Take(u.Datagram(presence.TestUDPAsk, last, "me"), asker.LocalAddr(), asked, "you")
		for _, want := range answers {
			if got, _ := udpReceive(t, asker); !bytes.Equal(got, want) {
				t.Fatalf("%q is answered with %q, want %q", b, got, want)
			}
		}
	})
}

// TestCheckReachableBehindUDPBlackHole gives a node an address at which it is reached by TCP, but
// not by UDP.
func TestCheckReachableBehindUDPBlackHole(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	helper := startMember(t, memberWithHost(t))
	hole := testkit.Listen(t)
	cfg := memberWithHost(t)
	cfg.Port, cfg.AdvertisePort = memberPort(t), hole.Addr().(*net.TCPAddr).Port
	node := startMember(t, cfg)
	var forward sync.WaitGroup
	t.Cleanup(forward.Wait)
	t.Cleanup(func() { _ = hole.Close() })
	forward.Go(func() { tcpForward(hole, fmt.Sprintf("127.0.0.1:%d", cfg.Port)) })
	node.join(t, helper)
	start := time.Now()
	got := fmt.Sprint(node.CheckReachable(t.Context(), helper.cfg.Host.ID()))
	want := fmt.Sprintf("127.0.0.1 cannot reach this node at 127.0.0.1:%d/udp (tcp works): open UDP %[1]d or set --advertise",
		cfg.AdvertisePort)
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if took := time.Since(start); took > 9*time.Second {
		t.Errorf("it took %v, want less than 9s", took)
	}
}

// tcpForward forwards all connections to l to another address, until l is closed.
func tcpForward(l net.Listener, to string) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for {
		in, err := l.Accept()
		if err != nil {
			return
		}
		calls.Go(func() {
			defer func() { _ = in.Close() }()
			out, err := net.Dial("tcp", to)
			if err != nil {
				return
			}
			defer func() { _ = out.Close() }()
			calls.Go(func() {
				_, _ = io.Copy(out, in)
				_ = out.(*net.TCPConn).CloseWrite()
			})
			_, _ = io.Copy(in, out)
		})
	}
}
