package certs

import (
	"crypto/tls"
	"net"
	"sync/atomic"
)

// Listen returns a listener whose connections speak TLS if the client does, and are passed on as they are otherwise. So
// both work on one port.
func Listen(l net.Listener, cfg *tls.Config) net.Listener { return &listener{l, cfg} }

type listener struct {
	net.Listener
	cfg *tls.Config
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: conn, cfg: l.cfg}, nil
}

// Conn is a connection that may speak TLS. The first Read finds out; the client speaks first with HTTP and with TLS. It
// must come before the first Write.
type Conn struct {
	net.Conn
	cfg *tls.Config

	known bool // whether the first byte has been read; only Read uses it
	tls   atomic.Pointer[tls.Conn]
}

// firstTLS is the first byte that a client of TLS sends: the type of a record with a handshake. No request of HTTP begins
// with it.
const firstTLS = 0x16

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	if !c.known && len(b) > 0 {
		n, err := c.Conn.Read(b[:1])
		if n == 0 || err != nil {
			return n, err
		}
		c.known = true
		if b[0] != firstTLS {
			return n, nil
		}
		c.tls.Store(tls.Server(&rest{Conn: c.Conn, first: true}, c.cfg))
	}
	if secure := c.tls.Load(); secure != nil {
		return secure.Read(b)
	}
	return c.Conn.Read(b)
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (int, error) {
	if secure := c.tls.Load(); secure != nil {
		return secure.Write(b)
	}
	return c.Conn.Write(b)
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	if secure := c.tls.Load(); secure != nil {
		return secure.Close()
	}
	return c.Conn.Close()
}

// CloseWrite tells the client that no more comes.
func (c *Conn) CloseWrite() error {
	if secure := c.tls.Load(); secure != nil {
		return secure.CloseWrite()
	}
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// State returns the state of TLS, or nil if the client does not speak it.
func (c *Conn) State() *tls.ConnectionState {
	secure := c.tls.Load()
	if secure == nil {
		return nil
	}
	state := secure.ConnectionState()
	return &state
}

// rest is a TLS connection whose first byte has been read already. Read returns that byte again.
type rest struct {
	net.Conn
	first bool
}

// Read implements net.Conn.
func (r *rest) Read(b []byte) (int, error) {
	if r.first && len(b) > 0 {
		r.first, b[0] = false, firstTLS
		return 1, nil
	}
	return r.Conn.Read(b)
}
