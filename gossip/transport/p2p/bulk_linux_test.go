package p2p_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

// sentLast counts the sockets of this process that have the priority of bulk.
func sentLast(t *testing.T) (n int) {
	t.Helper()
	open, err := os.ReadDir("/proc/self/fd")
	testkit.Must(t, err)
	for _, f := range open {
		fd, err := strconv.Atoi(f.Name())
		testkit.Must(t, err)
		if priority, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_PRIORITY); err == nil && priority == 2 {
			n++
		}
	}
	return n
}

// openData returns a host that only carries data.
func openData(t *testing.T) host.Host {
	t.Helper()
	key, err := p2p.NewDataKey()
	testkit.Must(t, err)
	return p2ptest.Open(t, p2p.Config{Key: key, DialOnly: true})
}

// TestDataIsSentLast wants both ends of a data connection, and of no other, to let others go first.
func TestDataIsSentLast(t *testing.T) {
	data := openData(t)
	server := p2ptest.New(t)
	node := p2ptest.Open(t, p2p.Config{DialOnly: true})
	p2ptest.Connect(t, node, server)
	p2ptest.Connect(t, data, server)
	testkit.Await(t, "the other end hears of the connection", func() bool { return sentLast(t) >= 2 })
	if got := sentLast(t); got != 2 {
		t.Errorf("%d sockets let others go first, want the 2 of the data connection", got)
	}
}

// TestDataOfAllSizes sends as much as it then reads back. If an end of the connection waited for more,
// both would wait for ever.
func TestDataOfAllSizes(t *testing.T) {
	server := p2ptest.New(t)
	server.SetStreamHandler("/echo", func(s network.Stream) { _, _ = io.Copy(s, s) })
	data := openData(t)
	p2ptest.Connect(t, data, server)
	s, err := data.NewStream(t.Context(), server.ID(), "/echo")
	testkit.Must(t, err)
	testkit.Must(t, s.SetDeadline(time.Now().Add(time.Minute)))
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 300 {
		sent := make([]byte, 1+random.IntN(100_000>>(i%12)))
		for i := range sent {
			sent[i] = byte(random.Uint32())
		}
		if _, err := s.Write(sent); err != nil {
			t.Fatalf("write %d bytes: %v", len(sent), err)
		}
		got := make([]byte, len(sent))
		if n, err := io.ReadFull(s, got); err != nil || !bytes.Equal(got, sent) {
			t.Fatalf("%d of %d bytes came back, %v; are they the same: %v", n, len(sent), err, bytes.Equal(got, sent))
		}
	}
}
