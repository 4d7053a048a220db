package snat

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// The ports from which a dialer connects are those that Linux takes for outgoing connections.
const (
	firstPort = 32768
	lastPort  = 60999
)

const tries = 20 // how many local ports Dial tries before it gives up

// Dial connects to a TCP port of a container, which sees the address and the port of the client. It sees another
// port if a connection from that one to the same port of the container exists, or has ended within two minutes.
// Dial fails with ErrUnchanged if the container would see this machine.
func (d *Dialer) Dial(ctx context.Context, client, to netip.AddrPort) (net.Conn, error) {
	t, err := openTable()
	if err != nil {
		return nil, err
	}
	defer t.close()
	client = netip.AddrPortFrom(client.Addr().Unmap(), client.Port())
	for try := 1; ; try++ {
		c, err := d.dial(ctx, t, client, to)
		taken := errors.Is(err, unix.EEXIST) || errors.Is(err, unix.EADDRINUSE) || errors.Is(err, unix.EADDRNOTAVAIL)
		if !taken || try == tries {
			return c, err
		}
		client = netip.AddrPortFrom(client.Addr(), 0)
	}
}

// dial makes one try at a connection to the address to, from the next local port, with a conntrack entry that makes client its source.
func (d *Dialer) dial(ctx context.Context, t table, client, to netip.AddrPort) (net.Conn, error) {
	from := netip.AddrPortFrom(d.own, d.next())
	dialer := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) (err error) {
		if e := raw.Control(func(fd uintptr) { err = bind(int(fd), from) }); e != nil || err != nil {
			return errors.Join(e, err)
		}
		return t.add(from, to, client)
	}}
	c, err := dialer.DialContext(ctx, "tcp4", to.String())
	if err != nil {
		return nil, err
	}
	if err := t.check(from, to, client.Addr()); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// next returns the next local port to connect from. It goes round the range, so that is the one that was not used for the longest time.
func (d *Dialer) next() uint16 {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last++
	if d.last < firstPort || d.last > lastPort {
		d.last = firstPort
	}
	return d.last
}

// bind binds a socket to the local address from. It sets SO_REUSEADDR, since the kernel reserves a port for a minute after its last
// connection.
func bind(fd int, from netip.AddrPort) error {
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return err
	}
	return unix.Bind(fd, &unix.SockaddrInet4{Port: int(from.Port()), Addr: from.Addr().As4()})
}
