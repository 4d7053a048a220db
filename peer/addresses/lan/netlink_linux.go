package lan

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// execute sends one request of rtnetlink(7) and returns the replies. The request consists of the struct head and the encoded attributes.
func execute(kind netlink.HeaderType, flags netlink.HeaderFlags, head any, attributes []byte) ([]netlink.Message, error) {
	body, err := binary.Append(nil, binary.NativeEndian, head)
	if err != nil {
		return nil, err
	}
	body = append(body, attributes...)

	conn, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	replies, err := conn.Execute(netlink.Message{Header: netlink.Header{Type: kind, Flags: netlink.Request | flags}, Data: body})
	if failed, ok := errors.AsType[*netlink.OpError](err); ok {
		return nil, failed.Err // users see this error, and only the kernel's reason helps them
	}
	return replies, err
}

// dump asks the kernel for one of its IPv4 tables. It calls each for the entries that have an address in that attribute.
func dump[Head any](table netlink.HeaderType, attribute uint16, each func(Head, netip.Addr)) error {
	entries, err := execute(table, netlink.Dump, unix.RtGenmsg{Family: unix.AF_INET}, nil)
	if err != nil {
		return os.NewSyscallError("netlink", err)
	}

	for _, entry := range entries {
		var head Head
		headSize, err := binary.Decode(entry.Data, binary.NativeEndian, &head)
		if err != nil {
			return err
		}
		attributes, err := netlink.UnmarshalAttributes(entry.Data[headSize:])
		if err != nil {
			return err
		}

		for _, a := range attributes {
			if ip, ok := netip.AddrFromSlice(a.Data); ok && a.Type == attribute {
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

// changeAddress sends a request of that kind about ip/32 on an interface. Beside an address of the subnet, the kernel does not choose
// a /32 as the source of connections.
func changeAddress(kind netlink.HeaderType, flags netlink.HeaderFlags, index int, ip netip.Addr, lifetime time.Duration) error {
	address := ip.As4()
	encoder := netlink.NewAttributeEncoder()
	encoder.Bytes(unix.IFA_LOCAL, address[:])
	encoder.Bytes(unix.IFA_ADDRESS, address[:]) // without it, a deletion would ignore the length of the prefix
	encoder.Do(unix.IFA_CACHEINFO, func() ([]byte, error) {
		return binary.Append(nil, binary.NativeEndian, unix.IfaCacheinfo{Valid: uint32(lifetime / time.Second)})
	})
	attributes, err := encoder.Encode()
	if err != nil {
		return err
	}

	head := unix.IfAddrmsg{Family: unix.AF_INET, Prefixlen: 32, Index: uint32(index)}
	_, err = execute(kind, netlink.Acknowledge|flags, head, attributes)
	return err
}
