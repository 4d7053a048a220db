package lan

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/peer/core/addresses"
)

const (
	macSize    = 6
	arpRequest = 1
	arpReply   = 2
)

// An arp is an ARP packet for IPv4 over Ethernet, see RFC 826.
type arp struct {
	Format    arpFormat
	Operation uint16
	SenderMAC [macSize]byte
	SenderIP  [4]byte
	TargetMAC [macSize]byte
	TargetIP  [4]byte
}

type arpFormat struct {
	Hardware, Protocol uint16
	MACSize, IPSize    uint8
}

var overEthernet = arpFormat{unix.ARPHRD_ETHER, unix.ETH_P_IP, macSize, 4}

// encode returns the packet for a signal about ip.
func encode(s addresses.Signal, from [macSize]byte, ip, router netip.Addr) ([]byte, error) {
	p := arp{Format: overEthernet, Operation: arpRequest, SenderMAC: from, TargetIP: ip.As4()}
	switch s {
	case addresses.Release: // a probe, with a mark in the field that others ignore
		p.TargetMAC = from
	case addresses.Announce:
		p.SenderIP = ip.As4()
	case addresses.Offer: // an announcement with that mark
		p.SenderIP = ip.As4()
		p.TargetMAC = from
	case addresses.AskRouter: // a probe could make a router that boots think that its address is taken
		p.SenderIP = ip.As4()
		p.TargetIP = router.As4()
	}
	return binary.Append(nil, binary.BigEndian, p)
}

// decode returns what b says about ip, if anything. Asked is the router that was last asked.
func decode(b []byte, ip, asked netip.Addr) (_ addresses.Packet, ok bool) {
	var p arp
	if _, err := binary.Decode(b, binary.BigEndian, &p); err != nil || p.Format != overEthernet {
		return addresses.Packet{}, false
	}
	sender, target := netip.AddrFrom4(p.SenderIP), netip.AddrFrom4(p.TargetIP)
	probes := sender.IsUnspecified() && target == ip
	announces := sender == ip && target == ip && p.Operation == arpRequest
	marked := p.TargetMAC == p.SenderMAC
	var s addresses.Signal
	switch {
	case announces && marked:
		s = addresses.Offer
	case announces:
		s = addresses.Announce
	case sender == ip:
		s = addresses.Use
	case probes && marked:
		s = addresses.Release
	case probes:
		s = addresses.Probe
	case sender == asked && p.Operation == arpReply:
		s = addresses.RouterAnswer
	}
	return addresses.Packet{Signal: s, From: macOf(p.SenderMAC[:])}, s != 0
}

// onlyAbout returns a socket filter that passes the packets from or for ip, so that the rest of the LAN does not wake the agent.
func onlyAbout(ip netip.Addr) *unix.SockFprog {
	const (
		senderAt, targetAt = 14, 24
		load               = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		compare            = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	)
	want := binary.BigEndian.Uint32(ip.AsSlice())
	program := []unix.SockFilter{
		{Code: load, K: senderAt},
		{Code: compare, K: want, Jt: 2},
		{Code: load, K: targetAt},
		{Code: compare, K: want, Jf: 1},
		{Code: unix.BPF_RET, K: uint32(binary.Size(arp{}))},
		{Code: unix.BPF_RET},
	}
	return &unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}
}
