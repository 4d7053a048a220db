package tunnel_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// node is a node with one task, "echo", which sends back on every connection what it receives.
type node struct {
	*tunnel.Tunnel
	main     host.Host
	task     net.Listener
	closed   string         // an address of this machine where nobody listens
	packets  net.PacketConn // where the task gets datagrams; see openPackets
	accepted atomic.Int64   // connections to the task
	clone    atomic.Bool    // it has turned out to be a clone
	memory   bool           // the task has no socket
	most     int            // tunnel.Config.MaxAccepted; 0 for no other limit than that of the tunnel
}

func secret() []byte { return bytes.Repeat([]byte{7}, 32) }

// openNode opens a node. One that is hidden can dial others, but cannot be dialled.
func openNode(t testing.TB, hidden bool) *node {
	t.Helper()
	main := p2ptest.Open(t, p2p.Config{Listen: "/ip4/127.0.0.1/tcp/0", DialOnly: hidden, Network: secret(), Limits: p2ptest.Limits(t)})
	n := &node{main: main, closed: testkit.Nobody(t)}
	go serveTask(n.replaceTask(t), echo)
	n.open(t)
	return n
}

// openPair opens two nodes, of which a has dialled b.
func openPair(t testing.TB) (a, b *node) {
	t.Helper()
	a, b = openNode(t, false), openNode(t, false)
	p2ptest.Connect(t, a.main, b.main)
	return a, b
}

func (n *node) open(t testing.TB) {
	t.Helper()
	l, err := tunnel.Open(tunnel.Config{
		Host: n.main, Data: p2p.Config{Network: secret(), Limits: p2ptest.Limits(t)}, Accept: n.accept,
		MaxAccepted: cmp.Or(n.most, 1<<20), Refuses: func(peer.ID) bool { return n.clone.Load() }, Log: testkit.Quiet(),
	})
	testkit.Must(t, err)
	n.Tunnel = l
	t.Cleanup(func() { l.Close() })
}

// replaceTask returns the listener of a task that takes the place of the one that echoes.
func (n *node) replaceTask(t testing.TB) net.Listener {
	t.Helper()
	if n.task != nil {
		n.task.Close()
	}
	n.task = testkit.Listen(t)
	return n.task
}

// accept connects to the task, which answers on any port but 81.
func (n *node) accept(ctx context.Context, from peer.ID, network, task string, port uint16) (net.Conn, error) {
	switch {
	case n.memory:
		return dialMemoryTask(ctx, from, network, task, port)
	case task == "silent":
		<-ctx.Done()
		return nil, ctx.Err()
	case task != "echo":
		return nil, fmt.Errorf("task %s: %w", task, tunnel.NoTask)
	case port == 81:
		return (&net.Dialer{}).DialContext(ctx, "tcp", n.closed)
	}
	n.accepted.Add(1)
	if network == "udp" {
		return (&net.Dialer{}).DialContext(ctx, "udp", n.packets.LocalAddr().String())
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", n.task.Addr().String())
}

func serveTask(l net.Listener, serve func(*net.TCPConn)) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go serve(c.(*net.TCPConn))
	}
}

func echo(c *net.TCPConn) {
	io.Copy(c, c)
	c.Close()
}

// dial connects to the task of another node.
func (n *node) dial(t testing.TB, to *node) (tunnel.Conn, error) {
	return n.Dial(t.Context(), "user", to.main.ID(), "echo", 80)
}

// ping sends a text to the task of another node, and returns an error unless it comes back.
func ping(t testing.TB, from, to *node) error {
	c, err := from.dial(t, to)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := io.WriteString(c, "ping"); err != nil {
		return err
	}
	if err := c.CloseWrite(); err != nil {
		return err
	}
	if got, err := io.ReadAll(c); string(got) != "ping" || err != nil {
		return fmt.Errorf("got %q, %v, want ping", got, err)
	}
	return nil
}

func dataConns(n *node) (count int) {
	for _, c := range n.main.Network().Conns() {
		if p2p.IsData(c.RemotePeer()) {
			count++
		}
	}
	return count
}

// Either node can begin, although only one of them can dial the other. Both use the same data
// connection.
func TestNodeThatCannotBeDialled(t *testing.T) {
	for _, hiddenFirst := range []bool{true, false} {
		t.Run(fmt.Sprintf("hidden begins %t", hiddenFirst), func(t *testing.T) {
			hidden, open := openNode(t, true), openNode(t, false)
			p2ptest.Connect(t, hidden.main, open.main)
			first, second := hidden, open
			if !hiddenFirst {
				first, second = open, hidden
			}
			for _, dir := range [][2]*node{{first, second}, {second, first}} {
				if err := ping(t, dir[0], dir[1]); err != nil {
					t.Error(err)
				}
			}
			if got := dataConns(open); got != 1 {
				t.Errorf("%d data connections, want 1", got)
			}
			if got := len(hidden.main.Network().Conns()); got != 1 {
				t.Errorf("the main host of the hidden node has %d connections, want 1", got)
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	a, b := openPair(t)
	for _, tt := range []struct {
		task string
		port uint16
		want error
	}{
		{"gone", 80, tunnel.NoTask},
		{"echo", 81, tunnel.Refused},
		{"silent", 80, tunnel.Unreached},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // it takes two seconds at most, if the machine is not busy
		_, err := a.Dial(ctx, "user", b.main.ID(), tt.task, tt.port)
		cancel()
		if !errors.Is(err, tt.want) {
			t.Errorf("task %s, port %d: got %v, want %v", tt.task, tt.port, err, tt.want)
		}
	}
}

// Many connections at once share one attempt to make the data connection. After the connection
// broke, the next one makes it again.
func TestDataConnectionIsSharedAndMadeAgain(t *testing.T) {
	a, b := openPair(t)
	for round := range 3 {
		var all sync.WaitGroup
		for i := range 50 {
			all.Go(func() {
				from, to := a, b
				if i%2 == 1 {
					from, to = b, a
				}
				if err := ping(t, from, to); err != nil {
					t.Errorf("round %d: %v", round, err)
				}
			})
		}
		all.Wait()
		if got := dataConns(b); got != 1 {
			t.Errorf("round %d: %d data connections, want 1", round, got)
		}
		for _, c := range b.main.Network().Conns() {
			if p2p.IsData(c.RemotePeer()) {
				c.Close()
			}
		}
	}
}

// A host with the secret cannot pass for the second host of a node.
func TestStrangerIsRefused(t *testing.T) {
	a, b := openPair(t)
	testkit.Must(t, ping(t, a, b))
	key, err := p2p.NewDataKey()
	testkit.Must(t, err)
	stranger := p2ptest.Open(t, p2p.Config{DialOnly: true, Key: key, Network: secret()})
	p2ptest.Connect(t, stranger, b.main)
	hello := map[string]any{"node": a.main.ID().String(), "signature": []byte("of somebody else")}
	var answer struct{ Error string }
	testkit.Must(t, p2p.Request(t.Context(), stranger, b.main.ID(), "/orch/links/hello/1",
		wire.Limits{Bytes: 4096, Elements: 8}, hello, &answer))
	if answer.Error == "" {
		t.Error("the hello of a stranger was accepted, want an error")
	}
	s, err := stranger.NewStream(t.Context(), b.main.ID(), "/orch/links/carry/1")
	testkit.Must(t, err)
	before := b.accepted.Load()
	s.Write([]byte("\x04\x00\x50echo"))
	if n, err := s.Read(make([]byte, 1)); err == nil {
		t.Errorf("the stranger got an answer of %d bytes, want a reset", n)
	}
	if got := b.accepted.Load(); got != before {
		t.Errorf("%d connections to the task, want %d", got, before)
	}
}

// Close ends the connections that are proxied, on both nodes.
func TestClose(t *testing.T) {
	a, b := openPair(t)
	for _, closing := range []*node{b, a} {
		c, err := a.dial(t, b)
		testkit.Must(t, err)
		testkit.Must(t, closing.Close())
		if _, err := io.ReadAll(c); err == nil {
			t.Error("the connection ended in order, want an error")
		}
		closing.open(t)
	}
	if err := ping(t, a, b); err != nil {
		t.Errorf("after both were opened again: %v", err)
	}
}
