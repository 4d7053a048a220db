package httpproxy

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A listener gives an http.Server the connections that somebody else has accepted.
type listener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once

	mu    sync.Mutex
	fresh map[net.Conn]time.Time // those that have not begun a request yet, and when they came
}

func newListener() *listener {
	return &listener{conns: make(chan net.Conn), closed: make(chan struct{}), fresh: map[net.Conn]time.Time{}}
}

// hand passes c to Accept, or closes it if the listener is closed.
func (l *listener) hand(c net.Conn) {
	l.mu.Lock()
	l.fresh[c] = time.Now()
	l.mu.Unlock()
	select {
	case l.conns <- c:
	case <-l.closed:
		_ = c.Close()
	}
}

// noteState is the ConnState of the server.
func (l *listener) noteState(c net.Conn, state http.ConnState) {
	if state != http.StateNew {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.fresh, c)
	}
}

// firstRequestTime is how long a shutdown waits for the first request of a connection.
const firstRequestTime = time.Second

// awaitFirstRequests waits until the connections that have just come have begun a request. A server that shuts down would close them,
// and clients do not repeat the first request of a connection.
func (l *listener) awaitFirstRequests(ctx context.Context) {
	for ctx.Err() == nil {
		l.mu.Lock()
		waits := false
		for _, came := range l.fresh {
			waits = waits || time.Since(came) < firstRequestTime
		}
		l.mu.Unlock()
		if !waits {
			return
		}
		timing.Sleep(ctx, 5*time.Millisecond)
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *listener) Addr() net.Addr { return &net.TCPAddr{} }

// minProgress is how many bytes of a write a client has to take in each stallTime.
const minProgress = 16 << 10

// A clientConn is the connection of a client. It ends when a write stalls.
type clientConn struct {
	net.Conn
	end func() // gives back its place in the limit
}

// newClientConn returns a connection that is closed when ctx ends. It calls end once.
func newClientConn(ctx context.Context, c net.Conn, end func()) *clientConn {
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	return &clientConn{c, sync.OnceFunc(func() { stop(); end() })}
}

func (c *clientConn) Write(p []byte) (written int, err error) {
	for {
		if err := c.SetWriteDeadline(time.Now().Add(stallTime)); err != nil {
			return written, err
		}
		n, err := c.Conn.Write(p[written:])
		written += n
		if n < minProgress || !errors.Is(err, os.ErrDeadlineExceeded) { // else the client is only slow
			return written, err
		}
	}
}

func (c *clientConn) Close() error {
	c.end()
	return c.Conn.Close()
}

func (c *clientConn) CloseWrite() error { return closeWrite(c.Conn) }
