package pathmtu

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/gossip/ipscope"
)

// An mss is a maximum segment size, in bytes.
type mss int

const (
	fullSize  mss = 1 << 16 // no limit but the kernel's
	safeSize  mss = 1200    // fits the least MTU of IPv6, 1280, which tunnels therefore provide
	leastSize mss = 536     // fits the 576 bytes that each host of IPv4 has to take
)

// A Dialer opens TCP connections whose segments fit their paths. It is safe for concurrent use.
type Dialer struct {
	isPrivate bool          // this node has a private address
	wake      chan struct{} // a probe is due

	mu    sync.Mutex // guards paths, and what they point to
	paths map[netip.Addr]*path
}

// A path is the way to an address and back.
type path struct {
	fits    mss
	sockets map[*net.TCPConn]mss // with the size that each was dialled with; some may be closed
	due     bool                 // it is probed in the next round
	probed  time.Time
	dialled time.Time
}

// NewDialer returns the Dialer of a node that advertises that address.
func NewDialer(advertised netip.Addr) *Dialer {
	return &Dialer{isPrivate: ipscope.IsPrivate(advertised), wake: make(chan struct{}, 1), paths: map[netip.Addr]*path{}}
}

// DialContext is like that of a net.Dialer, for TCP. Host names and loopback get no special treatment.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil || to.Addr().IsLoopback() {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	for {
		size := d.sizeFor(to.Addr())
		c, err := dial(ctx, to, size)
		if err != nil {
			return nil, err
		}
		if d.add(to.Addr(), c, size) {
			return c, nil
		}
		reset(c)
	}
}

// IsNarrow reports whether the path to an address has been found to drop large packets.
func (d *Dialer) IsNarrow(to netip.Addr) bool { return d.fits(to) < fullSize }

// fits returns the largest segments that pass to an address, as far as is known.
func (d *Dialer) fits(to netip.Addr) mss {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p := d.paths[to]; p != nil {
		return p.fits
	}
	return fullSize
}

// sizeFor returns the size of segments for a new connection to an address.
func (d *Dialer) sizeFor(to netip.Addr) mss {
	if d.isPrivate && ipscope.IsPublic(to) {
		return min(d.fits(to), safeSize)
	}
	return d.fits(to)
}

// pathTo returns the path to an address, to be changed. The caller holds mu.
func (d *Dialer) pathTo(to netip.Addr) *path {
	if d.paths[to] == nil {
		d.paths[to] = &path{fits: fullSize, sockets: map[*net.TCPConn]mss{}, dialled: time.Now()}
	}
	return d.paths[to]
}

// add notes a new socket, and has its path probed, since it may replace one that has stalled. It returns false if size has turned out to
// be too large during the dial.
func (d *Dialer) add(to netip.Addr, c *net.TCPConn, size mss) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.pathTo(to)
	if size > p.fits {
		return false
	}
	p.sockets[c] = size
	p.dialled = time.Now()
	d.probeSoon(p)
	return true
}

// setFits notes which segments pass to an address, and resets the connections with larger ones.
func (d *Dialer) setFits(to netip.Addr, fits mss) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.pathTo(to)
	if p.fits == fits {
		return
	}
	p.fits = fits
	for c, size := range p.sockets {
		if size > fits {
			reset(c)
		}
	}
	for _, other := range d.paths { // they may lead through the same router
		d.probeSoon(other)
	}
}

// dial opens a connection with segments of at most that size.
func dial(ctx context.Context, to netip.AddrPort, size mss) (*net.TCPConn, error) {
	var dialer net.Dialer
	if size < fullSize {
		dialer.Control = func(_, _ string, raw syscall.RawConn) error {
			return raw.Control(func(fd uintptr) { setSegmentSize(fd, size) })
		}
	}
	c, err := dialer.DialContext(ctx, "tcp", to.String())
	if err != nil {
		return nil, err
	}
	return c.(*net.TCPConn), nil
}

// reset closes c with an RST, since a FIN would wait behind what does not arrive. It does nothing if c is closed.
func reset(c *net.TCPConn) {
	_ = c.SetLinger(0)
	_ = c.Close()
}

// control calls f with the descriptor of c. It fails if c is closed.
func control(c *net.TCPConn, f func(fd uintptr)) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(f)
}
