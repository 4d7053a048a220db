package lan

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/peer/core/addresses"
)

// A port is the [Port] of [This].
type port struct {
	ip      netip.Addr
	index   int
	mac     [macSize]byte
	lock    io.Closer
	fd      int
	socket  *os.File     // owns fd
	asked   atomic.Value // the netip.Addr of the router
	packets chan addresses.Packet
}

// Open implements Machine.
func (This) Open(ip netip.Addr, l Link) (Port, error) {
	if !hasCapabilities() {
		return nil, errors.New("lacks CAP_NET_ADMIN or CAP_NET_RAW: run the agent as root")
	}
	mac, err := net.ParseMAC(string(l.MAC))
	if err != nil {
		return nil, err
	}
	p := &port{ip: ip, index: l.Index, mac: [macSize]byte(mac), packets: make(chan addresses.Packet, 256)}
	// ARP cannot tell two agents of one machine apart. An abstract socket belongs to the network namespace, and ends with its process.
	p.lock, err = net.ListenPacket("unixgram", "@orch/address/"+ip.String())
	if errors.Is(err, unix.EADDRINUSE) {
		return nil, errors.New("another agent on the same host manages this address")
	}
	if err != nil {
		return nil, err
	}
	if err := p.listen(); err != nil {
		p.Close()
		return nil, fmt.Errorf("cannot listen for ARP on %s: %w", l.Name, err)
	}
	go p.read()
	return p, nil
}

func hasCapabilities() bool {
	const needed = 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_NET_RAW
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	return err == nil && sets[0].Effective&needed == needed
}

func (p *port) listen() (err error) {
	p.fd, err = unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0) // it gets nothing before Bind
	if err != nil {
		return err
	}
	p.socket = os.NewFile(uintptr(p.fd), "arp")
	if err := unix.SetsockoptSockFprog(p.fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, onlyAbout(p.ip)); err != nil {
		return err
	}
	return unix.Bind(p.fd, p.broadcast())
}

// broadcast returns the socket address of ARP to all machines of the link.
func (p *port) broadcast() *unix.SockaddrLinklayer {
	protocol := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ARP))
	return &unix.SockaddrLinklayer{Protocol: protocol, Ifindex: p.index, Halen: macSize, Addr: [8]byte{255, 255, 255, 255, 255, 255}}
}

// read fills p.packets until p is closed.
func (p *port) read() {
	b := make([]byte, binary.Size(arp{}))
	for {
		n, err := p.socket.Read(b)
		if errors.Is(err, os.ErrClosed) {
			return
		}
		// Another error says, once, that the interface was down. It comes with no bytes.
		asked, _ := p.asked.Load().(netip.Addr)
		if packet, ok := decode(b[:n], p.ip, asked); ok {
			select {
			case p.packets <- packet:
			default:
			}
		}
	}
}

func (p *port) Packets() <-chan addresses.Packet { return p.packets }

func (p *port) Send(s addresses.Signal, router netip.Addr) error {
	p.asked.Store(router)
	b, err := encode(s, p.mac, p.ip, router)
	if err != nil {
		return err
	}
	return os.NewSyscallError("sendto", unix.Sendto(p.fd, b, 0, p.broadcast()))
}

func (p *port) Assign(lifetime time.Duration) error {
	return changeAddress(unix.RTM_NEWADDR, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, p.index, p.ip, lifetime)
}

func (p *port) Unassign() error {
	err := changeAddress(unix.RTM_DELADDR, 0, p.index, p.ip, 0)
	if errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.ENODEV) {
		return nil
	}
	return err
}

func (p *port) Close() {
	_ = errors.Join(p.socket.Close(), p.lock.Close()) // neither has anything to flush
}
