package mesh

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"syscall"

	"github.com/exitae337/orchestergo/api"
)

// ingressAt returns the endpoint of an ingress port. Its address is the port's HostIP, or else publishOn.
func ingressAt(port api.Port, publishOn netip.Addr) endpoint {
	if ip, err := netip.ParseAddr(port.HostIP); err == nil {
		publishOn = ip
	}
	return endpoint{ingressPort, netip.AddrPortFrom(publishOn, uint16(port.Published))}
}

// listenOnNode opens a TCP port of the node itself, on all its addresses if at has none.
func (m *Mesh) listenOnNode(at netip.AddrPort) (net.Listener, error) {
	return m.cfg.Listen(familyOf(at), hostPort(at))
}

// familyOf returns the network on which package net listens at that address. With "tcp", it would open both IPv4 and IPv6 for 0.0.0.0
// and for ::, while Docker opens only one of them.
func familyOf(at netip.AddrPort) string {
	switch at.Addr() {
	case netip.IPv4Unspecified():
		return "tcp4"
	case netip.IPv6Unspecified():
		return "tcp6"
	}
	return "tcp"
}

// hostPort returns at as package net reads it, also if it has no address.
func hostPort(at netip.AddrPort) string {
	host := ""
	if at.Addr().IsValid() {
		host = at.Addr().String()
	}
	return net.JoinHostPort(host, strconv.Itoa(int(at.Port())))
}

// Closed returns those of the ingress ports that this node cannot open, each with the reason and what to do about it. It
// tries the ports that are not open, so the result is right also for a job of which this node has not heard yet, and
// for a port that has just become free. Before the first call of Update it returns nil.
func (m *Mesh) Closed(ports []api.Port) map[int]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.table.Load() == nil || m.ctx.Err() != nil || m.phase != accepting {
		return nil
	}
	m.apply()
	open := map[int]bool{}
	for p := range m.opened {
		if p.kind == ingressPort {
			open[int(p.at.Port())] = true
		}
	}
	out := map[int]string{}
	for _, port := range ports {
		if open[port.Published] {
			continue
		}
		at := ingressAt(port, m.cfg.PublishOn).at
		l, err := net.Listen(familyOf(at), hostPort(at))
		switch {
		case err == nil:
			_ = l.Close() // nobody has used it
		case m.mayInherit(err):
		case errors.Is(err, syscall.EADDRINUSE):
			out[port.Published] = fmt.Sprintf("%s. To find it, run ss -ltnp 'sport = %d' on that host, or docker ps for a job with -p. "+
				"The port opens automatically once it is free; or give the service another port", whyClosed(err), port.Published)
		default:
			out[port.Published] = whyClosed(err)
		}
	}
	return out
}
