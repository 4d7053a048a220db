package memnet

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/gossip/transport/subnet"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// backlog is how many connections wait for a listener to accept them.
const backlog = 128

// lookupTime is how long Linux tries to look up the address of a missing host.
const lookupTime = 3 * time.Second

// listener is a port of a node that accepts connections.
type listener struct {
	node  *Node
	addr  *net.TCPAddr
	conns chan net.Conn
	once  sync.Once
	done  chan struct{}
}

// Listen opens a TCP port of the node.
func (nd *Node) Listen(port int) (net.Listener, error) { return nd.listen(port) }

func (nd *Node) listen(port int) (*listener, error) {
	nd.net.mu.Lock()
	defer nd.net.mu.Unlock()
	addr := nd.tcpAddr(port)
	if nd.dead {
		return nil, opError("listen", addr, syscall.ENETDOWN)
	}
	if nd.listeners[port] != nil {
		return nil, opError("listen", addr, syscall.EADDRINUSE)
	}
	l := &listener{node: nd, addr: addr, conns: make(chan net.Conn, backlog), done: make(chan struct{})}
	nd.listeners[port] = l
	return l, nil
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Close() error {
	l.node.net.mu.Lock()
	if l.node.listeners[l.addr.Port] == l {
		delete(l.node.listeners, l.addr.Port)
	}
	l.node.net.mu.Unlock()
	l.shut()
	return nil
}

// shut closes the connections that were not accepted. No new ones can come.
func (l *listener) shut() {
	l.once.Do(func() {
		close(l.done)
		for {
			select {
			case c := <-l.conns:
				_ = c.Close()
			default:
				return
			}
		}
	})
}

// Dial connects to a port of another node, as net.Dialer.DialContext does. A port without a
// listener refuses at once. If the host does not exist, or if the link is cut in either
// direction, Dial waits until ctx ends. An unplugged host causes [subnet.ErrMissing], unless it is beyond a partition.
func (nd *Node) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	to, err := parse(addr)
	if err != nil {
		return nil, err
	}
	remote := net.TCPAddrFromAddrPort(to)
	late := &net.OpError{Op: "dial", Net: network, Addr: remote, Err: os.ErrDeadlineExceeded}
	if trip := nd.net.takes() + nd.net.takes(); trip > 0 {
		if !timing.Sleep(ctx, trip) {
			return nil, late
		}
	}
	c, err := nd.connect(remote)
	if errors.Is(err, subnet.ErrMissing) {
		if !timing.Sleep(ctx, lookupTime) {
			return nil, late
		}
		c, err = nd.connect(remote)
	}
	if err == nil {
		return c, nil
	}
	if errors.Is(err, syscall.ETIMEDOUT) {
		<-ctx.Done()
		return nil, late
	}
	return nil, opError("dial", remote, err)
}

func (nd *Node) connect(remote *net.TCPAddr) (net.Conn, error) {
	n := nd.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if nd.dead {
		return nil, syscall.ENETDOWN
	}
	host := n.hosts[remote.AddrPort().Addr().Unmap()]
	if host != nil && n.off[host.name] && n.group[nd.name] == n.group[host.name] {
		return nil, subnet.ErrMissing
	}
	if host == nil || n.cut(nd.name, host.name) || n.cut(host.name, nd.name) || n.drops[portRule{nd.name, host.name, remote.Port}] {
		return nil, syscall.ETIMEDOUT
	}
	l := host.listeners[remote.Port]
	if l == nil {
		return nil, syscall.ECONNREFUSED
	}
	if len(l.conns) == backlog {
		return nil, syscall.ETIMEDOUT
	}

	var local *net.TCPAddr
	for inUse := true; inUse; {
		local = nd.tcpAddr(40000 + n.rng.IntN(20000))
		_, inUse = n.conns.Load(addresses(local, remote))
	}
	link := &link{net: n, ends: [2]string{nd.name, host.name}, port: remote.Port, dirs: [2]*half{newHalf(), newHalf()}}
	l.conns <- newConn(link, 1, remote, local)
	n.links[link] = struct{}{}
	return newConn(link, 0, local, remote), nil
}

func opError(op string, addr net.Addr, errno error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: addr, Err: os.NewSyscallError(op, errno)}
}
