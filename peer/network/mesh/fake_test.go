package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/peer/network/mesh"
	"github.com/exitae337/orchestergo/runtime"
)

// gateway stands for a runtime.Gateway. All its sockets are on the loopback of this machine, on free
// ports, and it knows which address each stands for.
type gateway struct {
	prefix   netip.Prefix
	resolver string // where the DNS server of the engine is
	done     chan struct{}

	mu     sync.Mutex
	real   map[string]string // "tcp 10.7.8.1:80" → "127.0.0.1:34567"
	open   []io.Closer
	last   func(at netip.AddrPort)  // called before a TCP port is closed, if it is not nil
	left   bool                     // by the agent
	closed []string                 // ports that were closed before it was left
	held   func(runtime.HeldClient) // from Hold
}

func newGateway(prefix, resolver string) *gateway {
	return &gateway{prefix: netip.MustParsePrefix(prefix), resolver: resolver, done: make(chan struct{}), real: map[string]string{}}
}

func (g *gateway) Addresses() netip.Prefix { return g.prefix }
func (g *gateway) Done() <-chan struct{}   { return g.done }

func (g *gateway) Keep(string, *net.TCPListener) error  { return nil }
func (g *gateway) Inherit(string) (net.Listener, error) { return nil, net.ErrClosed }
func (g *gateway) Release(string) error                 { return nil }

func (g *gateway) LimitForwarding(bool, []netip.Addr) error { return nil }

// note remembers a socket.
func (g *gateway) note(network string, at netip.AddrPort, real net.Addr, c io.Closer) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	key := network + " " + at.String()
	if g.left || !at.Addr().IsLoopback() && (!g.prefix.Contains(at.Addr()) || at.Addr() == g.prefix.Addr()) || g.real[key] != "" {
		return errors.Join(fmt.Errorf("cannot open %s", key), c.Close())
	}
	g.real[key] = real.String()
	g.open = append(g.open, c)
	return nil
}

func (g *gateway) forget(key string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.left && g.real[key] != "" {
		delete(g.real, key)
		g.closed = append(g.closed, key)
	}
}

type listener struct {
	net.Listener
	before, close func()
}

func (l listener) Close() error {
	l.before()
	err := l.Listener.Close()
	if err == nil {
		l.close()
	}
	return err
}

func (g *gateway) Listen(at netip.AddrPort) (net.Listener, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	before := func() {
		if g.last != nil {
			g.last(at)
		}
	}
	return listener{l, before, func() { g.forget("tcp " + at.String()) }}, g.note("tcp", at, l.Addr(), l)
}

type packets struct {
	net.PacketConn
	close func()
}

func (p packets) Close() error {
	err := p.PacketConn.Close()
	if err == nil {
		p.close()
	}
	return err
}

func (g *gateway) ListenPacket(at netip.AddrPort) (net.PacketConn, error) {
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	return packets{c, func() { g.forget("udp " + at.String()) }}, g.note("udp", at, c.LocalAddr(), c)
}

func (g *gateway) Dial(ctx context.Context, _, to netip.AddrPort) (net.Conn, error) {
	if to.String() != "127.0.0.11:53" {
		return nil, fmt.Errorf("no container has the address %s", to)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", g.resolver)
}

func (g *gateway) DialPacket(to netip.AddrPort) (net.Conn, error) {
	return nil, fmt.Errorf("no container has the address %s", to)
}

func (g *gateway) Close() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.left = true
	return nil
}

// end ends the gateway, as when its container is killed.
func (g *gateway) end() {
	close(g.done)
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.open {
		_ = c.Close()
	}
	clear(g.real)
}

var errRefused = errors.New("connection refused")

// connect connects as a task would do.
func (g *gateway) connect(ctx context.Context, network string, to netip.AddrPort) (net.Conn, error) {
	g.mu.Lock()
	real := g.real[network+" "+to.String()]
	held := g.held
	g.mu.Unlock()
	if real == "" && network == "tcp" && held != nil {
		return connectHeld(to, held)
	}
	if real == "" {
		return nil, errRefused
	}
	return new(net.Dialer).DialContext(ctx, network, real)
}

func (g *gateway) Hold(serve func(runtime.HeldClient)) (io.Closer, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = serve
	return io.NopCloser(nil), nil
}

// connectHeld connects to a port without a listener, if serve accepts that.
func connectHeld(to netip.AddrPort, serve func(runtime.HeldClient)) (net.Conn, error) {
	connected := make(chan net.Conn, 1)
	accept := func(context.Context) (net.Conn, error) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			return nil, err
		}
		connected <- client
		return l.Accept()
	}
	go func() {
		defer close(connected)
		serve(runtime.HeldClient{From: netip.MustParseAddrPort("127.0.0.1:1"), To: to, Accept: accept})
	}()

	client := <-connected
	if client == nil {
		return nil, errRefused
	}
	return client, nil
}

// fleet has the tasks of a cluster. Each answers a connection with its name, and then with what it was
// sent.
type fleet struct {
	t    testing.TB
	mu   sync.Mutex
	at   map[string]string // by "task:port"
	away int               // how many times no node answers from now on
	last netip.AddrPort    // the client that was connected last
}

func newFleet(t testing.TB) *fleet { return &fleet{t: t, at: map[string]string{}} }

// lastClient returns the client that was connected last.
func (f *fleet) lastClient() netip.AddrPort {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.last
}

func (f *fleet) start(task string, port int) {
	f.t.Helper()
	l := testkit.Listen(f.t)
	f.mu.Lock()
	f.at[fmt.Sprintf("%s:%d", task, port)] = l.Addr().String()
	f.mu.Unlock()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				if _, err := io.WriteString(c, task+" "); err == nil {
					_, _ = io.Copy(c, c) // until the client stops
				}
			}()
		}
	}()
}

func (f *fleet) Dial(ctx context.Context, client mesh.Client, _ api.NodeID, task string, port uint16) (mesh.Conn, error) {
	f.mu.Lock()
	at, away := f.at[fmt.Sprintf("%s:%d", task, port)], f.away > 0
	f.away--
	f.last = client.Address
	f.mu.Unlock()
	if away {
		return nil, errors.New("its node does not answer")
	}
	if at == "" {
		return nil, mesh.ErrClosed
	}
	c, err := new(net.Dialer).DialContext(ctx, "tcp", at)
	if err != nil {
		return nil, err
	}
	return c.(*net.TCPConn), nil
}

func join(ctx context.Context, a, b mesh.Conn, fromA, fromB func(error)) (toB, toA int64) {
	return tunnel.JoinWatched(ctx, a, b, fromA, fromB)
}
