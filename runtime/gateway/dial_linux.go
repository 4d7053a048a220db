package gateway

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Dial connects to a TCP port, as seen from the gateway. The task sees the gateway, whoever the client is.
func (g *client) Dial(ctx context.Context, _, to netip.AddrPort) (net.Conn, error) {
	c, err := g.dial(ctx, to)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	return c, nil
}

func (g *client) dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	f, err := g.request("socket tcp")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := connect(ctx, f, to); err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, err
	}
	return net.FileConn(f)
}

// DialPacket returns a socket for datagrams to and from a UDP port, as seen from the gateway.
func (g *client) DialPacket(to netip.AddrPort) (net.Conn, error) {
	f, err := g.request("socket udp")
	if err == nil {
		defer f.Close()
		err = control(f, func(fd int) error { return unix.Connect(fd, sockaddr(to)) })
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "udp", Addr: net.UDPAddrFromAddrPort(to), Err: err}
	}
	return net.FileConn(f)
}

// connect connects a socket that does not block. The net package can only connect sockets that it has
// made, and those are in the network of the agent.
func connect(ctx context.Context, f *os.File, to netip.AddrPort) error {
	err := control(f, func(fd int) error { return unix.Connect(fd, sockaddr(to)) })
	if !errors.Is(err, unix.EINPROGRESS) {
		return os.NewSyscallError("connect", err)
	}
	defer context.AfterFunc(ctx, func() { _ = f.SetWriteDeadline(time.Unix(1, 0)) })() // the caller sees that ctx has ended
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	waited := raw.Write(func(fd uintptr) bool { // until it returns true, whenever something has happened to the socket
		err = nil
		if fault, e := unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_ERROR); e != nil || fault != 0 {
			err = os.NewSyscallError("connect", unix.Errno(fault))
			return true
		}
		_, e := unix.Getpeername(int(fd))
		return e == nil
	})
	if waited != nil {
		return waited
	}
	return err
}

// control calls f with the descriptor of a socket, and returns its error.
func control(socket *os.File, f func(fd int) error) error {
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	if e := raw.Control(func(fd uintptr) { err = f(int(fd)) }); e != nil {
		return e
	}
	return err
}

func sockaddr(a netip.AddrPort) unix.Sockaddr {
	return &unix.SockaddrInet4{Port: int(a.Port()), Addr: a.Addr().Unmap().As4()}
}
