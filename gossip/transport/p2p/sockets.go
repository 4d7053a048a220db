package p2p

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	manet "github.com/multiformats/go-multiaddr/net"
)

// sockets tracks the TCP socket of each connection of a host, which libp2p does not expose. It wraps the upgrader,
// to which libp2p passes every new socket.
type sockets struct {
	transport.Upgrader
	mu   sync.Mutex
	open map[string]*socket // by local and remote address
}

// Upgrade is called for each socket that this host has opened.
func (s *sockets) Upgrade(
	ctx context.Context, t transport.Transport, c manet.Conn, dir network.Direction, p peer.ID,
	scope network.ConnManagementScope,
) (transport.CapableConn, error) {
	return s.Upgrader.Upgrade(ctx, t, s.add(c), dir, p, scope)
}

// GateMaListener is called for each address on which this host listens.
func (s *sockets) GateMaListener(l manet.Listener) transport.GatedMaListener {
	return s.Upgrader.GateMaListener(&listener{l, s})
}

type listener struct {
	manet.Listener
	sockets *sockets
}

func (l *listener) Accept() (manet.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.sockets.add(c), nil
}

// tcpConn has the methods of a *net.TCPConn that libp2p uses.
type tcpConn interface {
	manet.Conn
	syscall.Conn
	SetLinger(seconds int) error
	SetKeepAlive(on bool) error
	SetKeepAlivePeriod(time.Duration) error
}

// A socket is one end of a TCP connection.
type socket struct {
	tcpConn
	sockets *sockets
	raw     syscall.RawConn
	bulk    atomic.Bool // the socket carries bulk traffic, see makeBulk

	// Numbers of calls of Write, for [Pulse.IsIdle].
	writesBegun, writesEnded atomic.Int64
	writesAcked              atomic.Int64 // as of the last reading of the pulse; -1 if an answer was outstanding

	writing   sync.Mutex // guards the field below
	chunkLeft int        // bytes left in the current chunk, see chunkSize
}

func (s *sockets) add(c manet.Conn) manet.Conn {
	tcp, ok := c.(tcpConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil { // it is closed
		return c
	}
	added := &socket{tcpConn: tcp, sockets: s, raw: raw}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[addresses(c)] = added
	return added
}

// of returns the socket below a connection, or nil if it is closed.
func (s *sockets) of(c net.Conn) *socket { return s.between(c.LocalAddr(), c.RemoteAddr()) }

func (s *sockets) between(local, remote net.Addr) *socket {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open[socketKey(local, remote)]
}

func addresses(c net.Conn) string { return socketKey(c.LocalAddr(), c.RemoteAddr()) }

func socketKey(local, remote net.Addr) string { return local.String() + " " + remote.String() }

// makeBulk marks s as bulk traffic. On Linux its packets get the lowest priority, and it writes in small chunks.
func (s *socket) makeBulk() {
	SetBulkPriority(s)
	s.bulk.Store(true)
}

func (s *socket) Close() error {
	s.sockets.mu.Lock()
	if at := addresses(s); s.sockets.open[at] == s {
		delete(s.sockets.open, at)
	}
	s.sockets.mu.Unlock()
	return s.tcpConn.Close()
}
