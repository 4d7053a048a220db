package gateway

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	claimTime = time.Minute // how long a new agent has to ask for the listening sockets of its predecessor
	backlog   = 4096        // how many connections may wait for the agent; the kernel may allow fewer
)

// Serve is the program in the gateway. It makes all the addresses its own, and serves agents at the Unix
// socket path until ctx ends.
func Serve(ctx context.Context, path string, addresses netip.Prefix) error {
	if err := take(addresses); err != nil {
		return fmt.Errorf("cannot assign addresses %s: %w", addresses, err)
	}
	return serve(ctx, path, &server{addresses: addresses, claimTime: claimTime, absence: absence, dns: engineDNS, dnsPort: 53})
}

// serve serves agents until ctx ends.
func serve(ctx context.Context, path string, s *server) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	l, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: path, Net: "unixpacket"})
	if err != nil {
		return err
	}
	defer l.Close()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	if err := os.Chmod(path, 0o666); err != nil { // the agent may be another user, and the folder's permissions protect the socket
		return err
	}
	s.sockets = map[string]*socket{}
	defer s.arrive() // so that it answers no more queries
	for {
		c, err := l.AcceptUnix()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		go s.serve(c)
	}
}

// take assigns a whole prefix of addresses to this network namespace, by adding it to the loopback device. There an address stands for
// all in its prefix, as 127.0.0.1/8 does, and the other devices answer ARP requests for them as well.
func take(addresses netip.Prefix) error {
	if !addresses.Addr().Is4() {
		return errors.New("not an IPv4 range")
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	request, err := unix.NewIfreq("lo:0")
	if err != nil {
		return err
	}
	if err := request.SetInet4Addr(addresses.Masked().Addr().AsSlice()); err != nil {
		return err
	}
	if err := unix.IoctlIfreq(fd, unix.SIOCSIFADDR, request); err != nil {
		return err
	}
	if err := request.SetInet4Addr(net.CIDRMask(addresses.Bits(), 32)); err != nil {
		return err
	}
	return unix.IoctlIfreq(fd, unix.SIOCSIFNETMASK, request)
}

// server is the state of the gateway's program, which the connections of all agents share.
type server struct {
	addresses netip.Prefix
	claimTime time.Duration  // how long a new agent has to ask for the listening sockets of its predecessor
	absence   time.Duration  // how long no agent must be connected before the program answers DNS queries itself
	dns       netip.AddrPort // the DNS server to which it then forwards the queries
	dnsPort   uint16         // the UDP port on which it then answers them

	forwarded atomic.Pointer[taskSet] // whose queries it then forwards; nil for all

	mu           sync.Mutex         // guards the fields below
	agents       int                // how many agents have connected so far
	present      int                // how many agents are connected now
	sockets      map[string]*socket // the listening sockets, by network and address: "tcp 172.18.8.2:80"
	waiting      *time.Timer        // calls standIn when no agent has been connected for the time absence
	standInConns []net.PacketConn   // the sockets on which the program answers DNS queries now
}

// socket is a listening socket that the gateway keeps open for the agents.
type socket struct {
	fd    int
	agent int // the number of the last agent that has asked for it
}

// serve answers one agent until it goes.
func (s *server) serve(c *net.UnixConn) {
	defer c.Close()
	agent := s.arrive()
	defer s.depart()
	defer time.AfterFunc(s.claimTime, func() { s.closeOthers(agent) }).Stop()
	if _, err := c.Write([]byte(greeting(s.addresses))); err != nil {
		return
	}
	for request := make([]byte, maxMessage); ; {
		n, sent, err := readMessage(c, request)
		if err != nil || n == 0 {
			return
		}
		var fd int
		if verb, what, _ := strings.Cut(string(request[:n]), " "); sent != nil || strings.HasPrefix(what, keptPrefix) {
			fd, err = s.doKept(agent, verb, what, sent)
		} else {
			fd, err = s.do(agent, string(request[:n]))
		}
		switch {
		case err != nil:
			_, err = c.Write([]byte(err.Error()))
		case fd < 0:
			_, err = c.Write([]byte("ok"))
		default:
			_, _, err = c.WriteMsgUnix([]byte("ok"), unix.UnixRights(fd), nil)
			unix.Close(fd)
		}
		if err != nil {
			return
		}
	}
}

// closeOthers closes the listening sockets for which the agent with that number has not asked, unless a later agent has connected.
func (s *server) closeOthers(agent int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for what, k := range s.sockets {
		if s.agents == agent && k.agent != agent {
			unix.Close(k.fd)
			delete(s.sockets, what)
		}
	}
}

// do executes one request of the agent with that number. It returns the descriptor of a socket for the response, which the caller
// closes, or -1.
func (s *server) do(agent int, request string) (fd int, err error) {
	verb, what, _ := strings.Cut(request, " ")
	if verb == "forward" {
		return -1, s.limitForwarding(what)
	}
	network, address, _ := strings.Cut(what, " ")
	kind := map[string]int{"tcp": unix.SOCK_STREAM, "udp": unix.SOCK_DGRAM}[network]
	if kind == 0 {
		return -1, fmt.Errorf("invalid request %.80q", request)
	}
	if verb == "socket" && address == "" {
		return unix.Socket(unix.AF_INET, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	}
	at, err := netip.ParseAddrPort(address)
	if err == nil {
		err = check(at, s.addresses)
	}
	if err != nil {
		return -1, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.sockets[what]
	switch {
	case verb == "close" && k != nil:
		delete(s.sockets, what)
		return -1, unix.Close(k.fd)
	case verb == "close":
		return -1, nil
	case verb != "listen":
		return -1, fmt.Errorf("invalid request %.80q", request)
	case k != nil && k.agent == agent:
		return -1, unix.EADDRINUSE
	case k == nil:
		fd, err := listen(kind, at)
		if err != nil {
			return -1, err
		}
		k = &socket{fd: fd}
		s.sockets[what] = k
	}
	k.agent = agent
	return unix.FcntlInt(uintptr(k.fd), unix.F_DUPFD_CLOEXEC, 0) // a copy, since another agent may have it closed before it is sent
}

// listen returns a socket that listens.
func listen(kind int, at netip.AddrPort) (fd int, err error) {
	fd, err = unix.Socket(unix.AF_INET, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	if kind == unix.SOCK_STREAM { // connections of an earlier socket may not have ended yet
		err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	}
	if err == nil {
		err = unix.Bind(fd, sockaddr(at))
	}
	if err == nil && kind == unix.SOCK_STREAM {
		err = unix.Listen(fd, backlog)
	}
	if err != nil {
		unix.Close(fd)
		return -1, err
	}
	return fd, nil
}
