package discover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sync/errgroup"
)

// port is that of mDNS. Firewalls often let it through.
const port = 5353

// maxPacket is the size in bytes of the largest packet that is read whole. Ours are much smaller.
const maxPacket = 2048

// A socket sends to and receives from the mDNS multicast group, over IPv4 or IPv6. receive returns the index of
// the interface on which a packet arrived.
type socket interface {
	join(i *net.Interface) error
	send(packet []byte, i *net.Interface) error
	receive(buf []byte) (n, index int, source net.Addr, err error) // index is 0 for what was not sent to a group
	Close() error
}

type socket4 struct{ *ipv4.PacketConn }

var group4 = &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: port}

func (s socket4) join(i *net.Interface) error { return s.JoinGroup(i, group4) }

func (s socket4) send(packet []byte, i *net.Interface) error {
	_, err := s.WriteTo(packet, &ipv4.ControlMessage{IfIndex: i.Index}, group4)
	return err
}

func (s socket4) receive(buf []byte) (n, index int, source net.Addr, err error) {
	n, cm, source, err := s.ReadFrom(buf)
	if cm != nil && cm.Dst.IsMulticast() {
		index = cm.IfIndex
	}
	return n, index, source, err
}

type socket6 struct{ *ipv6.PacketConn }

var group6 = &net.UDPAddr{IP: net.ParseIP("ff02::fb"), Port: port}

func (s socket6) join(i *net.Interface) error { return s.JoinGroup(i, group6) }

func (s socket6) send(packet []byte, i *net.Interface) error {
	to := *group6
	to.Zone = i.Name
	_, err := s.WriteTo(packet, &ipv6.ControlMessage{IfIndex: i.Index}, &to)
	return err
}

func (s socket6) receive(buf []byte) (n, index int, source net.Addr, err error) {
	n, cm, source, err := s.ReadFrom(buf)
	if cm != nil && cm.Dst.IsMulticast() {
		index = cm.IfIndex
	}
	return n, index, source, err
}

// A packet is a multicast packet that was received on the mDNS port.
type packet struct {
	data   []byte // valid until the handler returns
	source netip.Addr
	iface  net.Interface
	socket socket // that received it
}

// multicast has a socket for each version of IP that works here.
type multicast struct {
	sockets []socket

	mu     sync.Mutex // guards ifaces
	ifaces map[int]net.Interface
}

// openMulticast opens the port of mDNS. The caller closes the result. IPv6 may be missing on this
// machine.
func openMulticast(ctx context.Context) (*multicast, error) {
	// For a group address, Go listens on all addresses and lets other programs use the port too.
	c, err := (&net.ListenConfig{}).ListenPacket(ctx, "udp4", group4.String())
	if err != nil {
		return nil, fmt.Errorf("mDNS: %w: is another program using port %d/udp exclusively?", err, port)
	}
	p4 := ipv4.NewPacketConn(c)
	m := &multicast{sockets: []socket{socket4{p4}}}
	err = errors.Join(p4.SetControlMessage(ipv4.FlagInterface|ipv4.FlagDst, true), p4.SetMulticastLoopback(true))
	if c, err := (&net.ListenConfig{}).ListenPacket(ctx, "udp6", group6.String()); err == nil {
		p6 := ipv6.NewPacketConn(c)
		m.sockets = append(m.sockets, socket6{p6})
		_ = p6.SetControlMessage(ipv6.FlagInterface|ipv6.FlagDst, true) // without it, receive ignores all packets
	}
	if err = errors.Join(err, m.refresh()); err != nil {
		m.close()
		return nil, fmt.Errorf("mDNS: %w", err)
	}
	return m, nil
}

func (m *multicast) close() {
	for _, s := range m.sockets {
		_ = s.Close() // nothing is lost
	}
}

// refresh joins the group on the interfaces that are new, and forgets those that are gone.
func (m *multicast) refresh() error {
	list, err := usable()
	if err != nil {
		return err
	}
	through := map[int]net.Interface{}
	for _, i := range list {
		through[i.Index] = i
		for _, s := range m.sockets {
			_ = s.join(&i) // an interface may lack one version of IP, or have joined before
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ifaces = through
	return nil
}

// interfaces returns the interfaces on which the multicast group was joined, by index. The caller must not change
// the map.
func (m *multicast) interfaces() map[int]net.Interface {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ifaces
}

// send sends a packet through all interfaces, and returns the names of those that took it.
func (m *multicast) send(packet []byte) (took []string, err error) {
	for _, i := range m.interfaces() {
		sent := false
		for _, s := range m.sockets {
			if e := s.send(packet, &i); e != nil {
				err = fmt.Errorf("%s: %w", i.Name, e)
			} else {
				sent = true
			}
		}
		if sent {
			took = append(took, i.Name)
		}
	}
	if len(took) > 0 {
		return took, nil
	}
	if err == nil {
		err = errors.New("this host has no network interface that supports multicast")
	}
	return nil, fmt.Errorf("mDNS: %w", err)
}

// receive passes on all packets that were sent to a group through one of the interfaces, until the
// sockets are closed. Each socket has a goroutine of its own. An error of a socket closes all of them.
func (m *multicast) receive(handle func(packet)) error {
	var all errgroup.Group
	for _, s := range m.sockets {
		all.Go(func() error {
			defer m.close()
			buf := make([]byte, maxPacket)
			for {
				n, index, source, err := s.receive(buf)
				if err != nil {
					return err
				}
				// The port gets packets of all groups that any program has joined.
				if i, ok := m.interfaces()[index]; ok {
					handle(packet{data: buf[:n], source: addrOf(source), iface: i, socket: s})
				}
			}
		})
	}
	if err := all.Wait(); !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("cannot read mDNS: %w", err)
	}
	return nil
}

func addrOf(a net.Addr) netip.Addr {
	if udp, ok := a.(*net.UDPAddr); ok {
		return udp.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}
