package tunnel_test

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
)

// memoryTask is a connection to a task that echoes, without a socket.
type memoryTask struct{ net.Conn }

func (c memoryTask) CloseWrite() error { return c.Close() }

func dialMemoryTask(context.Context, peer.ID, string, string, uint16) (net.Conn, error) {
	near, far := net.Pipe()
	go func() {
		_, _ = io.Copy(far, far)
		_ = far.Close()
	}()
	return memoryTask{near}, nil
}

func openVirtual(t *testing.T, nd *memnet.Node) (host.Host, *tunnel.Tunnel) {
	t.Helper()
	h, err := nd.Host(nil)
	testkit.Must(t, err)
	l, err := tunnel.Open(tunnel.Config{
		Host: h, Data: p2p.Config{Transport: nd.HostTransport}, Accept: dialMemoryTask, MaxAccepted: 1 << 20,
		Log: testkit.Quiet(),
	})
	testkit.Must(t, err)
	return h, l
}

// says sends a byte on a connection and waits until it is back.
func says(c tunnel.Conn) error {
	if _, err := c.Write([]byte{'x'}); err != nil {
		return err
	}
	_, err := io.ReadFull(c, make([]byte, 1))
	return err
}

// A connection that is proxied lives through a day without traffic and a short cut of the network.
// After a long cut it is reset, and the next one works at once.
func TestCut(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		n := memnet.New(1)
		a, from := openVirtual(t, n.Node("a"))
		b, to := openVirtual(t, n.Node("b"))
		defer time.Sleep(5 * time.Minute) // until libp2p's goroutines have ended
		defer func() { _, _, _, _ = from.Close(), to.Close(), a.Close(), b.Close() }()
		p2ptest.Connect(t, a, b)
		dial := func() (tunnel.Conn, error) { return from.Dial(t.Context(), "user", b.ID(), "echo", 80) }
		old, err := dial()
		testkit.Must(t, err)
		time.Sleep(24 * time.Hour)
		if err := says(old); err != nil {
			t.Errorf("after a day without traffic: %v", err)
		}

		n.Cut("a", "b")
		began := time.Now()
		if _, err := dial(); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > 2*time.Second {
			t.Errorf("while the network is cut: got %v after %v, want a timeout after 2 s", err, time.Since(began))
		}
		time.Sleep(3 * time.Second)
		n.Heal()
		if err := says(old); err != nil {
			t.Errorf("after a cut of 5 s: %v", err)
		}

		n.Cut("a", "b")
		_, _ = dial()
		time.Sleep(15 * time.Second)
		if _, err := old.Read(make([]byte, 1)); err == nil {
			t.Error("the connection was not reset during a cut of 17 s")
		}
		n.Heal()
		synctest.Wait() // the end of the old connection may have been on its way, and Connect must not count that one
		p2ptest.Connect(t, a, b)
		began = time.Now()
		c, err := dial()
		if err == nil {
			err = says(c)
		}
		if err != nil || time.Since(began) > 100*time.Millisecond {
			t.Errorf("after a long cut: %v after %v, want a connection at once", err, time.Since(began))
		}
	})
}

// A user has 4,000 connections, and the next one is refused at once with the reason. There is room for another user,
// for whom the oldest connection ends. The others go on, the other direction has its own limit, and there is room
// again when one ends.
func TestLimit(t *testing.T) {
	a, b := openPair(t)
	a.memory, b.memory = true, true
	var open []tunnel.Conn
	for i := range 4000 {
		c, err := a.dial(t, b)
		if err != nil {
			t.Fatalf("connection %d: %v", i+1, err)
		}
		open = append(open, c)
	}
	if _, err := a.dial(t, b); !errors.Is(err, tunnel.Busy) {
		t.Errorf("connection 4,001: got %v, want %v", err, tunnel.Busy)
	}
	if c, err := a.Dial(t.Context(), "another", b.main.ID(), "echo", 80); err != nil || says(c) != nil {
		t.Errorf("another user: %v, want a connection", err)
	}
	// The reset runs in its own goroutine, so it may come after the other user's connection.
	testkit.Await(t, "the reset of the oldest connection", func() bool { return says(open[0]) != nil })
	open = open[1:]
	if c, err := b.dial(t, a); err != nil || says(c) != nil {
		t.Errorf("in the other direction: %v", err)
	}
	for i, c := range open {
		if err := says(c); err != nil {
			t.Fatalf("connection %d: %v", i+1, err)
		}
	}
	open[0].Close()
	testkit.Await(t, "room for one more", func() bool {
		c, err := a.dial(t, b)
		return err == nil && says(c) == nil
	})
}

// One task takes all connections that a node accepts from others. There is still room for another task.
func TestLimitOfTasks(t *testing.T) {
	a, b := openNode(t, false), openNode(t, false)
	b.Close()
	b.memory, b.most = true, 8
	b.open(t)
	p2ptest.Connect(t, a.main, b.main)
	dial := func(task string) (tunnel.Conn, error) { return a.Dial(t.Context(), "user", b.main.ID(), task, 80) }
	for i := range 8 {
		if _, err := dial("busy"); err != nil {
			t.Fatalf("connection %d: %v", i+1, err)
		}
	}
	if _, err := dial("busy"); !errors.Is(err, tunnel.Busy) {
		t.Errorf("connection 9 to the same task: got %v, want %v", err, tunnel.Busy)
	}
	if c, err := dial("echo"); err != nil || says(c) != nil {
		t.Errorf("another task: %v, want a connection", err)
	}
}
