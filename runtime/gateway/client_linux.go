package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// responseTime is how long the gateway's program may take to respond to a request. The program never waits for anything, so a longer
// time means that it hangs.
const responseTime = 5 * time.Second

// client is an agent's connection to the program in the gateway container. It implements runtime.Gateway.
type client struct {
	addresses netip.Prefix
	conn      *net.UnixConn
	responses chan response // of capacity 1
	done      chan struct{} // closed when the connection has ended, and all that listens is closed
	requestMu sync.Mutex    // held from a request until its response

	mu   sync.Mutex           // guards open
	open map[string]io.Closer // the listening sockets by network and address; nil when the connection has ended
}

// response is the message with which the gateway's program answers a request. socket is nil if none came with it.
type response struct {
	text   string
	socket *os.File
}

// Open connects to the program that serves at the Unix socket path. It fails with ErrOther if the program
// speaks another protocol.
func Open(ctx context.Context, path string) (runtime.Gateway, error) {
	conn, err := dialUnix(ctx, path)
	if err != nil {
		return nil, err
	}
	g := &client{conn: conn, responses: make(chan response, 1), done: make(chan struct{}), open: map[string]io.Closer{}}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	hello, err := g.read(time.Now().Add(responseTime))
	if err == nil {
		g.addresses, err = readGreeting(hello.text)
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("the gateway handshake failed: %w", err)
	}
	go g.follow()
	return g, nil
}

// dialUnix connects to a Unix socket. Its path may be longer than the 107 bytes that the kernel takes.
func dialUnix(ctx context.Context, path string) (*net.UnixConn, error) {
	folder, err := os.Open(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer folder.Close()
	c, err := new(net.Dialer).DialContext(ctx, "unixpacket", fmt.Sprintf("/proc/self/fd/%d/%s", folder.Fd(), filepath.Base(path)))
	if err != nil {
		return nil, err
	}
	return c.(*net.UnixConn), nil
}

// follow reads the responses until the connection ends. Then it closes the agent's listening sockets, and done.
func (g *client) follow() {
	for {
		a, err := g.read(time.Time{})
		if err != nil {
			break
		}
		g.responses <- a // there is room, since nobody asks before the last answer was read
	}
	g.conn.Close()
	g.mu.Lock()
	open := g.open
	g.open = nil
	g.mu.Unlock()
	for _, l := range open {
		l.Close()
	}
	close(g.done)
}

// read reads one message.
func (g *client) read(deadline time.Time) (response, error) {
	if err := g.conn.SetReadDeadline(deadline); err != nil {
		return response{}, err
	}
	text := make([]byte, maxMessage)
	n, socket, err := readMessage(g.conn, text)
	if err != nil {
		return response{}, err
	}
	return response{string(text[:n]), socket}, nil
}

// errEnded is the error of all requests to a gateway that has ended.
var errEnded = errors.New("the task network gateway has exited")

// request sends a request to the gateway's program, and returns the socket that comes with the response, or nil.
func (g *client) request(request string) (*os.File, error) { return g.send(request, nil) }

// send is like request, and sends the sockets in the control message rights along.
func (g *client) send(request string, rights []byte) (*os.File, error) {
	g.requestMu.Lock()
	defer g.requestMu.Unlock()
	late := time.AfterFunc(responseTime, func() { g.conn.Close() }) // it hangs, and is of no use
	defer late.Stop()
	if _, _, err := g.conn.WriteMsgUnix([]byte(request), rights, nil); err != nil {
		return nil, errEnded
	}
	select {
	case a := <-g.responses:
		if a.text != "ok" {
			return nil, errors.New(a.text)
		}
		return a.socket, nil
	case <-g.done:
		return nil, errEnded
	}
}

// Addresses returns the addresses of the gateway.
func (g *client) Addresses() netip.Prefix { return g.addresses }

// Done is closed when the connection has ended.
func (g *client) Done() <-chan struct{} { return g.done }

// Close ends the connection. The gateway's program goes on, and keeps the listening sockets for the next agent.
func (g *client) Close() error {
	err := g.conn.Close()
	<-g.done
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// Listen listens on a TCP port.
func (g *client) Listen(at netip.AddrPort) (net.Listener, error) {
	l, what, err := askToListen(g, "tcp", at, net.FileListener)
	if err != nil {
		return nil, err
	}
	return &listener{l, g, what}, nil
}

// ListenPacket listens on a UDP port.
func (g *client) ListenPacket(at netip.AddrPort) (net.PacketConn, error) {
	c, what, err := askToListen(g, "udp", at, net.FilePacketConn)
	if err != nil {
		return nil, err
	}
	return &packets{c, g, what}, nil
}

// askToListen asks the gateway for a socket that listens at an address, and converts it with use. It also returns the socket's key for
// drop, such as "tcp 172.18.8.2:80". The agent's side of the socket is closed when the connection to the gateway ends.
func askToListen[T io.Closer](g *client, network string, at netip.AddrPort, use func(*os.File) (T, error)) (l T, what string, err error) {
	what = network + " " + at.String()
	f, err := g.request("listen " + what)
	if err != nil {
		return l, "", fmt.Errorf("cannot listen on %s in the gateway container: %w", at, err)
	}
	defer f.Close()
	l, err = use(f)
	if err != nil {
		return l, "", err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open == nil {
		l.Close()
		return l, "", errEnded
	}
	g.open[what] = l
	return l, what, nil
}

// drop closes a listening socket in the gateway, and then in the agent, which accepts clients until the last moment. what is its key, such
// as "tcp 172.18.8.2:80". If the connection has ended, the socket is closed here already, and the next agent may have it.
func (g *client) drop(what string) error {
	g.mu.Lock()
	isOpen := g.open[what] != nil
	g.mu.Unlock()
	if !isOpen {
		return net.ErrClosed
	}

	_, err := g.request("close " + what)
	if errors.Is(err, errEnded) {
		err = nil
	}
	return errors.Join(err, g.detach(what))
}

// detach is like drop, but leaves the socket open in the gateway.
func (g *client) detach(what string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	l := g.open[what]
	if l == nil {
		return net.ErrClosed
	}
	delete(g.open, what)
	return l.Close()
}

// listener is a TCP port of the gateway.
type listener struct {
	net.Listener
	g    *client
	what string
}

// Close closes the port.
func (l *listener) Close() error { return l.g.drop(l.what) }

// Detach implements [runtime.Detacher].
func (l *listener) Detach() error { return l.g.detach(l.what) }

// packets is a UDP port of the gateway.
type packets struct {
	net.PacketConn
	g    *client
	what string
}

// Close closes the port.
func (p *packets) Close() error { return p.g.drop(p.what) }

// Detach implements [runtime.Detacher].
func (p *packets) Detach() error { return p.g.detach(p.what) }
