package lan

import (
	"encoding/binary"
	"net/netip"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// dump asks the kernel for one of its IPv4 tables. It calls each for the entries that have an address in that attribute.
func dump[Head any](table int, attribute uint16, each func(Head, netip.Addr)) error {
	b, err := syscall.NetlinkRIB(table, unix.AF_INET)
	if err != nil {
		return os.NewSyscallError("netlink", err)
	}
	entries, err := syscall.ParseNetlinkMessage(b)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.Header.Type == unix.NLMSG_DONE {
			break
		}
		var head Head
		if _, err := binary.Decode(entry.Data, binary.NativeEndian, &head); err != nil {
			return err
		}
		attributes, err := syscall.ParseNetlinkRouteAttr(&entry)
		if err != nil {
			return err
		}
		for _, a := range attributes {
			if ip, ok := netip.AddrFromSlice(a.Value); ok && a.Attr.Type == attribute {
				each(head, ip)
			}
		}
	}
	return nil
}

func listAddresses() (all []ownAddress, err error) {
	err = dump(unix.RTM_GETADDR, unix.IFA_LOCAL, func(m unix.IfAddrmsg, ip netip.Addr) {
		floating := m.Prefixlen == 32 && m.Flags&(unix.IFA_F_PERMANENT|unix.IFA_F_DEPRECATED) == unix.IFA_F_DEPRECATED
		all = append(all, ownAddress{netip.PrefixFrom(ip, int(m.Prefixlen)), int(m.Index), floating})
	})
	return all, err
}

// listRouters returns the gateways of the default routes.
func listRouters() (all []netip.Addr, err error) {
	err = dump(unix.RTM_GETROUTE, unix.RTA_GATEWAY, func(m unix.RtMsg, gateway netip.Addr) {
		if m.Dst_len == 0 {
			all = append(all, gateway)
		}
	})
	return all, err
}

// An addressRequest adds or deletes an address, see rtnetlink(7).
type addressRequest struct {
	Head      unix.NlMsghdr
	Message   unix.IfAddrmsg
	Local     attribute[[4]byte]
	Address   attribute[[4]byte] // without it, a deletion would ignore the length of the prefix
	Lifetimes attribute[unix.IfaCacheinfo]
}

type attribute[T any] struct {
	Head  unix.RtAttr
	Value T
}

func newAttribute[T any](kind uint16, value T) attribute[T] {
	return attribute[T]{unix.RtAttr{Len: uint16(unix.SizeofRtAttr + binary.Size(value)), Type: kind}, value}
}

// changeAddress sends a request of that kind about ip/32 on an interface. Beside an address of the subnet, the kernel does not choose
// a /32 as the source of connections.
func changeAddress(kind, flags uint16, index int, ip netip.Addr, lifetime time.Duration) error {
	req := addressRequest{
		Head:      unix.NlMsghdr{Type: kind, Flags: unix.NLM_F_REQUEST | unix.NLM_F_ACK | flags},
		Message:   unix.IfAddrmsg{Family: unix.AF_INET, Prefixlen: 32, Index: uint32(index)},
		Local:     newAttribute(unix.IFA_LOCAL, ip.As4()),
		Address:   newAttribute(unix.IFA_ADDRESS, ip.As4()),
		Lifetimes: newAttribute(unix.IFA_CACHEINFO, unix.IfaCacheinfo{Valid: uint32(lifetime / time.Second)}),
	}
	req.Head.Len = uint32(binary.Size(req))
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	kernel := os.NewFile(uintptr(fd), "netlink")
	defer kernel.Close()
	if err := binary.Write(kernel, binary.NativeEndian, req); err != nil {
		return err
	}
	var ack struct {
		Head  unix.NlMsghdr
		Error int32
	}
	if err := binary.Read(kernel, binary.NativeEndian, &ack); err != nil {
		return err
	}
	if ack.Error != 0 {
		return unix.Errno(-ack.Error)
	}
	return nil
}
