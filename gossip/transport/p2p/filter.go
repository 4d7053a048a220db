package p2p

import (
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/exitae337/orchestergo/gossip/ipscope"
)

// routesFor is how long a Filter keeps what the kernel has said of its routes.
const routesFor = 10 * time.Second

// A Filter keeps a machine on the internet from sending to private addresses. Such packets arrive nowhere, and providers take them for
// a scan and block the server. It is safe for concurrent use, and a nil Filter blocks nothing.
type Filter struct {
	advertised netip.Addr
	sourceFor  func(to netip.Addr) netip.Addr

	mu      sync.Mutex // guards the fields below
	allowed map[netip.Addr]bool
	blocked map[netip.Addr]bool // the results since the time since
	since   time.Time
}

// NewFilter returns the filter of a node that advertises that address.
func NewFilter(advertised netip.Addr) *Filter {
	return &Filter{advertised: advertised, sourceFor: kernelSource, allowed: map[netip.Addr]bool{}, blocked: map[netip.Addr]bool{}}
}

// kernelSource returns the address from which this machine would send to an address. It is invalid if there is no route.
func kernelSource(to netip.Addr) netip.Addr {
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9))) // sends nothing
	if err != nil {
		return netip.Addr{}
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// Allow exempts an address for good. It is for one that is known to be routed from this machine.
func (f *Filter) Allow(addr netip.Addr) {
	if f == nil || !ipscope.IsPrivate(addr) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.allowed[addr.Unmap()] = true
}

// Blocks reports whether nothing must be sent to addr: it is private and not allowed, and the packet would leave for the internet.
func (f *Filter) Blocks(addr netip.Addr) bool {
	addr = addr.Unmap()
	if f == nil || !ipscope.IsPrivate(addr) {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.allowed[addr] {
		return false
	}
	if now := time.Now(); now.Sub(f.since) > routesFor {
		f.since = now
		clear(f.blocked)
	}
	blocked, known := f.blocked[addr]
	if !known {
		blocked = f.leaves(addr)
		f.blocked[addr] = blocked
	}
	return blocked
}

// leaves reports whether a packet to a private address would go out to the internet.
func (f *Filter) leaves(to netip.Addr) bool {
	source := f.sourceFor(to)
	if !ipscope.IsPrivate(source) {
		return ipscope.IsPublic(source)
	}
	// In a cloud a server has a private address, and the provider translates its public one. The provider's network is taken to be the
	// private block of that address.
	return ipscope.IsPublic(f.advertised) && ipscope.PrivateBlock(source) != ipscope.PrivateBlock(to) && source == f.sourceFor(f.advertised)
}

// AddrOf returns the IP address in a. It is invalid if a has none.
func AddrOf(a ma.Multiaddr) netip.Addr {
	ip, _ := manet.ToIP(a)
	addr, _ := netip.AddrFromSlice(ip)
	return addr.Unmap()
}

// filteredTCP is TCP without the addresses that a Filter blocks. Other hosts tell all their addresses, and libp2p would dial each.
type filteredTCP struct {
	*tcp.TcpTransport
	filter *Filter
}

func (t filteredTCP) CanDial(a ma.Multiaddr) bool {
	return t.TcpTransport.CanDial(a) && !t.filter.Blocks(AddrOf(a))
}
