package tunnel_test

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
)

// openPackets opens a port on which the task of a node sends back each datagram.
func (n *node) openPackets(t *testing.T, at string) {
	t.Helper()
	c, err := net.ListenPacket("udp", at)
	testkit.Must(t, err)
	t.Cleanup(func() { c.Close() })
	n.packets = c
	go func() {
		for buf := make([]byte, 1<<16); ; {
			size, from, err := c.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = c.WriteTo(buf[:size], from)
		}
	}()
}

// openSession opens a session to the task of another node until the test ends.
func (n *node) openSession(t *testing.T, to *node) tunnel.Session {
	t.Helper()
	f, err := n.DialSession(t.Context(), to.main.ID(), "echo", 8125)
	testkit.Must(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

// Each datagram arrives as it was sent: an empty one, and the largest that IPv4 has.
func TestFlow(t *testing.T) {
	a, b := openPair(t)
	b.openPackets(t, "127.0.0.1:0")
	f := a.openSession(t, b)
	sent := [][]byte{[]byte("hits:1|c"), {}, bytes.Repeat([]byte{7}, 1500), bytes.Repeat([]byte{8}, 65507), []byte("last")}
	for _, together := range []int{1, len(sent)} {
		for i := 0; i < len(sent); i += together {
			testkit.Must(t, f.Send(sent[i:i+together]...))
			for _, want := range sent[i : i+together] {
				if got, err := f.Receive(); err != nil || !bytes.Equal(got, want) {
					t.Fatalf("%d at once: got %d bytes (%.8q), %v, want the %d that were sent", together, len(got), got, err, len(want))
				}
			}
		}
	}
}

// A task that does not listen yet loses datagrams, but not those that come when it does.
func TestFlowToLateTask(t *testing.T) {
	a, b := openPair(t)
	at := fmt.Sprint("127.0.0.1:", testkit.FreePort(t)) // the kernel gives it to nobody else while it is closed
	b.openPackets(t, at)
	b.packets.Close()
	f := a.openSession(t, b)
	for range 10 {
		testkit.Must(t, f.Send([]byte("early")))
	}
	testkit.Must(t, ping(t, a, b)) // by then, the machine has refused some
	b.openPackets(t, at)
	testkit.Must(t, f.Send([]byte("late")))
	for got := []byte("early"); string(got) != "late"; {
		var err error
		got, err = f.Receive()
		if err != nil {
			t.Fatalf("%v, want the answer to what came when the task listened", err)
		}
	}
}

// Nodes that know no datagrams, and those without the task, say so.
func TestFlowRefusals(t *testing.T) {
	a, b := openPair(t)
	b.openPackets(t, "127.0.0.1:0")
	if _, err := a.DialSession(t.Context(), b.main.ID(), "gone", 8125); !errors.Is(err, tunnel.NoTask) {
		t.Errorf("got %v, want %v", err, tunnel.NoTask)
	}
	second := openNode(t, false) // as the second release: it proxies connections only
	second.main.RemoveStreamHandler("/orch/links/flow/1")
	p2ptest.Connect(t, a.main, second.main)
	if _, err := a.DialSession(t.Context(), second.main.ID(), "echo", 8125); err == nil || !strings.Contains(err.Error(), "not supported") {
		t.Errorf("got %v, want that this is not supported", err)
	}
	if err := ping(t, a, second); err != nil {
		t.Errorf("a connection after the refusal: %v", err)
	}
}

// When the node of a task goes, so does the session, and its user can choose another task.
func TestFlowEndsWithItsNode(t *testing.T) {
	a, b := openPair(t)
	b.openPackets(t, "127.0.0.1:0")
	f := a.openSession(t, b)
	testkit.Must(t, b.Close())
	if d, err := f.Receive(); err == nil {
		t.Errorf("received %q, want an error", d)
	}
}
