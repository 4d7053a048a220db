package tunnel_test

import (
	"io"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
)

// succeed has old linger, and returns a node with its key and a task of its own.
func succeed(t *testing.T, old, other *node) *node {
	t.Helper()
	old.Linger(t.Context(), nil)
	p2p.KeepOnlyData(old.main)
	testkit.Await(t, "the main connection has ended", func() bool { return !p2p.HasDirect(other.main, old.main.ID()) })
	return openSecond(t, old)
}

// openSecond returns a node with the key of n and a task of its own.
func openSecond(t *testing.T, n *node) *node {
	t.Helper()
	key := n.main.Peerstore().PrivKey(n.main.ID())
	next := &node{main: p2ptest.Open(t, p2p.Config{Listen: "/ip4/127.0.0.1/tcp/0", Key: key, Network: secret(), Limits: p2ptest.Limits(t)})}
	go serveTask(next.replaceTask(t), echo)
	next.open(t)
	return next
}

// bounce sends a byte on a connection to the task, and waits for it.
func bounce(c tunnel.Conn) error {
	if _, err := c.Write([]byte{1}); err != nil {
		return err
	}
	_, err := io.ReadFull(c, make([]byte, 1))
	return err
}

func TestRetire(t *testing.T) {
	for name, otherDials := range map[string]bool{"the old agent has dialled": false, "the other node has dialled": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old, other := openNode(t, false), openNode(t, false)
			connect := func(n *node) {
				if otherDials {
					p2ptest.Connect(t, other.main, n.main)
				} else {
					p2ptest.Connect(t, n.main, other.main)
				}
			}
			connect(old)
			in, err := other.dial(t, old)
			testkit.Must(t, err)
			out, err := old.dial(t, other)
			testkit.Must(t, err)

			next := succeed(t, old, other)
			testkit.Must(t, ping(t, other, old))
			testkit.Must(t, ping(t, old, other))
			connect(next)
			old.Retire(t.Context())

			for _, c := range []tunnel.Conn{in, out} {
				if err := bounce(c); err != nil {
					t.Errorf("an open connection: got %v, want no error", err)
				}
			}
			testkit.Must(t, ping(t, other, next))
			testkit.Must(t, ping(t, next, other))
			if got := next.accepted.Load(); got != 1 {
				t.Errorf("the successor has got %d connections, want 1", got)
			}
		})
	}
}
