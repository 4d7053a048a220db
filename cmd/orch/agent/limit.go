package agent

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"

	"github.com/exitae337/orchestergo/api/certs"
)

// maxConns is how many connections to the API may be open at once. It is twice the
// number of streams that the API allows.
const maxConns = 8192

// A client sends the header of a request before its token is checked. A header may have 64 KiB and takes twice that in memory, which
// makes a GiB over all connections. So only a few connections may send a long header at the same time.
const (
	longHeader  = 8 << 10 // bytes above which a header counts as long
	longHeaders = 256     // long headers that may be read at once; one more loses its connection
)

// errLongHeaders is returned by Read when too many long headers are being read at once. It is a net.OpError, so that net/http closes
// the connection without a response. The client can try again.
var errLongHeaders = &net.OpError{Op: "read", Err: errors.New("too many concurrent requests with large headers")}

// A limitListener accepts a limited number of connections at a time. The others wait
// in the kernel's queue.
type limitListener struct {
	net.Listener
	conns  chan struct{} // has an element for each open connection
	long   chan struct{} // has an element for each long header that is being read
	closed chan struct{}
	close  func() error
}

func limitConns(l net.Listener, limit int) *limitListener {
	limited := &limitListener{Listener: l, conns: make(chan struct{}, limit), long: make(chan struct{}, longHeaders),
		closed: make(chan struct{})}
	limited.close = sync.OnceValue(func() error {
		close(limited.closed)
		return l.Close()
	})
	return limited
}

// Accept implements net.Listener.
func (l *limitListener) Accept() (net.Conn, error) {
	select {
	case l.conns <- struct{}{}:
	case <-l.closed:
		return nil, net.ErrClosed
	}
	conn, err := l.Listener.Accept()
	if err != nil {
		<-l.conns
		return nil, err
	}
	return &limitedConn{Conn: conn, long: l.long, release: sync.OnceFunc(func() { <-l.conns })}, nil
}

// Close implements net.Listener.
func (l *limitListener) Close() error { return l.close() }

// serve runs server on l. It hooks into server to tell each connection when a request's header ends and when the next one begins, so
// that only header bytes count against the limit. The server's own ConnContext gets the TCP connection below TLS.
func (l *limitListener) serve(server *http.Server) error {
	type key struct{}
	connContext := server.ConnContext
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		if secure, ok := conn.(*limitedConn).Conn.(*certs.Conn); ok && connContext != nil {
			ctx = connContext(ctx, secure.Conn)
		}
		return context.WithValue(ctx, key{}, conn)
	}
	server.ConnState = func(conn net.Conn, s http.ConnState) {
		if s == http.StateIdle {
			conn.(*limitedConn).setInBody(false)
		}
	}
	handler := server.Handler
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := r.Context().Value(key{}).(*limitedConn)
		conn.setInBody(true)
		if secure, ok := conn.Conn.(*certs.Conn); ok {
			r.TLS = secure.State()
		}
		handler.ServeHTTP(w, r)
	})
	return server.Serve(l)
}

// A limitedConn counts against the limits of its listener until it is closed.
type limitedConn struct {
	net.Conn
	long    chan struct{}
	release func()

	mu     sync.Mutex // guards the following
	inBody bool       // the header of the current request has been read
	header int        // bytes of the header that have been read
	closed bool
}

// setInBody records that the header of a request has been read (true), or that the connection waits for the next request (false).
func (c *limitedConn) setInBody(inBody bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.resetHeader() // also that of a request that did not get to the handler
	c.inBody = inBody
}

// resetHeader sets the count of header bytes to zero, and frees the listener's slot if the header was a long one. The caller holds
// c.mu.
func (c *limitedConn) resetHeader() {
	if c.header > longHeader {
		<-c.long
	}
	c.header = 0
}

// Read implements net.Conn.
func (c *limitedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inBody || c.closed {
		return n, err
	}
	if c.header <= longHeader && c.header+n > longHeader {
		select {
		case c.long <- struct{}{}:
		default:
			return 0, errLongHeaders
		}
	}
	c.header += n
	return n, err
}

// Close implements net.Conn.
func (c *limitedConn) Close() error {
	defer c.release()
	c.mu.Lock()
	c.resetHeader()
	c.closed = true
	c.mu.Unlock()
	return c.Conn.Close()
}

// CloseWrite lets net/http refuse a request whose body it has not read: it sends the
// answer and then reads on. Otherwise the client would see only a broken connection.
func (c *limitedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}
