package peertest

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/addresses/lan"
	"github.com/exitae337/orchestergo/peer/core/addresses"
)

// Subnet is that of all machines of a [LAN].
var Subnet = netip.MustParsePrefix("10.0.0.0/16")

// DeviceMAC is the MAC address of what [LAN.AddDevice] adds.
const DeviceMAC = "02:ff:ff:ff:ff:ff"

// A LAN carries the ARP of floating addresses in memory, and stands for the kernels that have them. It has no router. Faults of
// Cluster.Net do not affect it.
type LAN struct {
	mu      sync.Mutex // guards all fields
	ports   []*lanPort
	leases  []lanLease
	apart   []*Node
	devices []netip.Addr
}

// A lanLease says that the kernel of a node has an address.
type lanLease struct {
	lanMachine
	ip    netip.Addr
	until time.Time
}

// Split keeps those nodes and the others from hearing each other. Without any, it ends the split.
func (l *LAN) Split(apart ...*Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.apart = apart
}

// AddDevice adds a machine that is no node, and answers at ip.
func (l *LAN) AddDevice(ip netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.devices = append(l.devices, ip)
}

// Holders returns the nodes whose kernels have ip.
func (l *LAN) Holders(ip netip.Addr) (nodes []*Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, lease := range l.leasesOf(ip) {
		nodes = append(nodes, lease.agent.node)
	}
	return nodes
}

func (l *LAN) leasesOf(ip netip.Addr) []lanLease {
	return slices.DeleteFunc(slices.Clone(l.leases), func(o lanLease) bool { return o.ip != ip || !time.Now().Before(o.until) })
}

// A lanMachine is the [lan.Machine] of one agent.
type lanMachine struct {
	*LAN
	agent *Agent
	mac   addresses.MAC
}

func (l *LAN) machineOf(a *Agent, own netip.Addr) lanMachine {
	return lanMachine{l, a, addresses.MAC(fmt.Sprintf("02:00:00:00:%02x:%02x", own.As4()[2], own.As4()[3]))}
}

func (m lanMachine) reaches(o lanMachine) bool {
	return m.mac != o.mac && slices.Contains(m.apart, m.agent.node) == slices.Contains(m.apart, o.agent.node)
}

func (m lanMachine) Find(ip netip.Addr) (lan.Link, error) {
	if !Subnet.Contains(ip) {
		return lan.Link{}, lan.ErrOtherSubnet
	}
	return lan.Link{Name: "eth0", Index: 2, MAC: m.mac, Assigned: slices.Contains(m.Holders(ip), m.agent.node)}, nil
}

func (m lanMachine) Open(ip netip.Addr, _ lan.Link) (lan.Port, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := &lanPort{m, ip, make(chan addresses.Packet, 256)}
	m.ports = append(m.ports, p)
	return p, nil
}

// A lanPort is a [lan.Port]. It does nothing once its agent was killed.
type lanPort struct {
	lanMachine
	ip      netip.Addr
	packets chan addresses.Packet
}

func (p *lanPort) Packets() <-chan addresses.Packet { return p.packets }

func (p *lanPort) deliver(s addresses.Signal, from addresses.MAC) {
	select {
	case p.packets <- addresses.Packet{Signal: s, From: from}:
	default:
	}
}

func (p *lanPort) Send(s addresses.Signal, _ netip.Addr) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.agent.Dead() {
		return nil
	}
	for _, o := range p.ports {
		if o.ip == p.ip && p.reaches(o.lanMachine) {
			o.deliver(s, p.mac)
		}
	}
	if s != addresses.Probe && s != addresses.Release {
		return nil
	}
	for _, lease := range p.leasesOf(p.ip) {
		if p.reaches(lease.lanMachine) {
			p.deliver(addresses.Use, lease.mac)
		}
	}
	if slices.Contains(p.devices, p.ip) {
		p.deliver(addresses.Use, DeviceMAC)
	}
	return nil
}

func (p *lanPort) Assign(lifetime time.Duration) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.agent.Dead() {
		p.leases = slices.DeleteFunc(p.leases, func(o lanLease) bool { return o.ip == p.ip && o.mac == p.mac })
		p.leases = append(p.leases, lanLease{p.lanMachine, p.ip, time.Now().Add(lifetime)})
	}
	return nil
}

func (p *lanPort) Unassign() error { return p.Assign(0) }

func (p *lanPort) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ports = slices.DeleteFunc(p.ports, func(o *lanPort) bool { return o == p })
}
