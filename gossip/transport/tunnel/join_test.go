package tunnel_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
)

// pair returns the two ends of a TCP connection.
func pair(t testing.TB) (a, b *net.TCPConn) {
	t.Helper()
	l := testkit.Listen(t)
	c, err := net.Dial("tcp", l.Addr().String())
	testkit.Must(t, err)
	d, err := l.Accept()
	testkit.Must(t, err)
	t.Cleanup(func() { c.Close(); d.Close() })
	return c.(*net.TCPConn), d.(*net.TCPConn)
}

// ways are the ways to a task: within a node, and between nodes. Each returns the two ends of a connection.
var ways = map[string]func(t *testing.T) (out tunnel.Conn, task *net.TCPConn){
	"one node": func(t *testing.T) (tunnel.Conn, *net.TCPConn) {
		task, out := pair(t)
		return out, task
	},
	"two nodes": func(t *testing.T) (tunnel.Conn, *net.TCPConn) {
		a, b := openPair(t)
		listener := b.replaceTask(t)
		out, err := a.dial(t, b)
		testkit.Must(t, err)
		task, err := listener.Accept()
		testkit.Must(t, err)
		return out, task.(*net.TCPConn)
	},
}

// eachWay joins a client to a task in each way. joined gets the bytes that were copied to the task and back.
func eachWay(t *testing.T, f func(t *testing.T, client, task *net.TCPConn, stop context.CancelFunc, joined <-chan [2]int64)) {
	t.Helper()
	for name, open := range ways {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			joined := make(chan [2]int64, 1)
			out, task := open(t)
			client, in := pair(t)
			go func() {
				sent, received := tunnel.JoinWatched(ctx, in, out, nil, nil)
				joined <- [2]int64{sent, received}
			}()
			for _, c := range []*net.TCPConn{client, task} {
				c.SetDeadline(time.Now().Add(20 * time.Second))
			}
			f(t, client, task, cancel, joined)
		})
	}
}

// The client says that it has sent all, and then reads the answer, as many protocols do.
func TestHalfClose(t *testing.T) {
	eachWay(t, func(t *testing.T, client, task *net.TCPConn, _ context.CancelFunc, joined <-chan [2]int64) {
		request := make([]byte, 3<<20+1)
		rand.NewChaCha8([32]byte{1}).Read(request)
		go func() {
			client.Write(request)
			client.CloseWrite()
		}()
		got, err := io.ReadAll(task)
		if err != nil || !bytes.Equal(got, request) {
			t.Fatalf("the task got %d bytes, %v, want the %d that were sent", len(got), err, len(request))
		}
		sum := sha256.Sum256(got)
		task.Write(sum[:])
		task.Close()
		if answer, err := io.ReadAll(client); err != nil || !bytes.Equal(answer, sum[:]) {
			t.Errorf("the client got %x, %v, want %x", answer, err, sum)
		}
		if got, want := <-joined, [2]int64{int64(len(request)), int64(len(sum))}; got != want {
			t.Errorf("copied %d bytes, want %d", got, want)
		}
	})
}

func TestReset(t *testing.T) {
	eachWay(t, func(t *testing.T, client, task *net.TCPConn, _ context.CancelFunc, joined <-chan [2]int64) {
		task.SetLinger(0)
		task.Close()
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Fatalf("the client got %v, want a reset", err)
		}
		<-joined
	})
}

// When the gateway of one end is gone, both ends are reset.
func TestContextEnds(t *testing.T) {
	eachWay(t, func(t *testing.T, client, task *net.TCPConn, stop context.CancelFunc, joined <-chan [2]int64) {
		stop()
		for who, c := range map[string]*net.TCPConn{"client": client, "task": task} {
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the %s got %v, want a reset", who, err)
			}
		}
		<-joined
	})
}
