package presence

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip/discover"
)

// NetInterface is a network interface of this host, with the addresses that other hosts may be able
// to reach.
type NetInterface struct {
	Name  string
	Addrs []netip.Addr
}

func interfaceOf(addr netip.Addr, ifaces []NetInterface) string {
	for _, i := range ifaces {
		if slices.Contains(i.Addrs, addr) {
			return i.Name
		}
	}
	return ""
}

// OwnAddress reports whether addr belongs to this host. It returns false if the addresses cannot be
// read.
func OwnAddress(addr netip.Addr) bool {
	if addr.IsLoopback() {
		return true
	}
	own, err := net.InterfaceAddrs()
	return err == nil && slices.ContainsFunc(own, func(a net.Addr) bool {
		prefix, err := netip.ParsePrefix(a.String())
		return err == nil && prefix.Addr().Unmap() == addr
	})
}

// netInterfaces returns the interfaces that are up. In each, IPv4 addresses come before IPv6.
func netInterfaces() ([]NetInterface, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("cannot list network interfaces: %w", err)
	}
	var list []NetInterface
	for _, i := range all {
		addrs, err := i.Addrs()
		if err != nil || i.Flags&net.FlagUp == 0 {
			continue
		}
		var prefixes []netip.Prefix
		for _, a := range addrs {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil && !prefix.Addr().IsLinkLocalUnicast() {
				prefixes = append(prefixes, prefix)
			}
		}
		list = append(list, NetInterface{Name: i.Name, Addrs: byPreference(prefixes)})
	}
	return list, nil
}

// byPreference returns the addresses of an interface with IPv4 before IPv6. A /32 in the subnet of another comes last, since it may be
// a floating address: the kernel lists that first after a DHCP client has replaced the machine's own.
func byPreference(all []netip.Prefix) []netip.Addr {
	var v4, v6, floating []netip.Addr
	for _, p := range all {
		addr := p.Addr().Unmap()
		surrounds := func(o netip.Prefix) bool { return !o.IsSingleIP() && o.Contains(addr) }
		switch {
		case !addr.Is4():
			v6 = append(v6, addr)
		case p.IsSingleIP() && slices.ContainsFunc(all, surrounds):
			floating = append(floating, addr)
		default:
			v4 = append(v4, addr)
		}
	}
	return slices.Concat(v4, v6, floating)
}

// lookupTimeout is how long the lookup of a peer's name may take.
const lookupTimeout = 2 * time.Second

// namedRouteAddr returns the address from which the kernel reaches the first other host of a name. It
// is invalid if the DNS gives none.
func namedRouteAddr(ctx context.Context, name discover.Name) netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, _ := name.Lookup(ctx, net.DefaultResolver, DefaultGossipPort) // whoever joins through it reports the error
	for _, ap := range found {
		if source := routeAddr(ctx, ap.String()); source.IsValid() && !OwnAddress(ap.Addr()) {
			return source
		}
	}
	return netip.Addr{}
}

// defaultRouteAddr returns the address of this host on the default route. The targets are reserved
// for documentation, so no host has them, and nothing is sent.
func defaultRouteAddr(ctx context.Context) netip.Addr {
	if v4 := routeAddr(ctx, "192.0.2.1:9"); v4.IsValid() {
		return v4
	}
	return routeAddr(ctx, "[2001:db8::1]:9")
}

// routeAddr returns the address from which the kernel reaches target. Connecting a UDP socket sends
// nothing.
func routeAddr(ctx context.Context, target string) netip.Addr {
	c, err := (&net.Dialer{Timeout: lookupTimeout}).DialContext(ctx, "udp", target)
	if err != nil {
		return netip.Addr{}
	}
	defer func() { _ = c.Close() }()
	ap, err := netip.ParseAddrPort(c.LocalAddr().String())
	if err != nil {
		return netip.Addr{}
	}
	return ap.Addr().Unmap()
}
