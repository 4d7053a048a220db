package listens

import (
	"encoding/binary"
	"net/netip"
	"os"
	"strconv"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// The layout of the messages of sock_diag(7), in bytes.
const (
	requestSize = 56 // of struct inet_diag_req_v2
	statesAt    = 4  // in the request
	portAt      = 4  // in struct inet_diag_msg
	addressAt   = 8
)

// queryListeners returns the addresses of the listening TCP sockets in a process's network namespace. It needs CAP_SYS_ADMIN.
func queryListeners(pid int) (sockets []netip.AddrPort, err error) {
	namespace, err := os.Open("/proc/" + strconv.Itoa(pid) + "/ns/net")
	if err != nil {
		return nil, err
	}
	defer namespace.Close()

	conn, err := netlink.Dial(unix.NETLINK_SOCK_DIAG, &netlink.Config{NetNS: int(namespace.Fd())})
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	for family, addressSize := range map[byte]int{unix.AF_INET: 4, unix.AF_INET6: 16} {
		messages, err := conn.Execute(listenersRequest(family))
		if err != nil {
			return nil, err
		}

		for _, m := range messages {
			address, _ := netip.AddrFromSlice(m.Data[addressAt : addressAt+addressSize])
			port := binary.BigEndian.Uint16(m.Data[portAt:])
			sockets = append(sockets, netip.AddrPortFrom(address.Unmap(), port))
		}
	}
	return sockets, nil
}

// listenersRequest returns the request for the listening TCP sockets of an address family.
func listenersRequest(family byte) netlink.Message {
	request := make([]byte, requestSize)
	request[0], request[1] = family, unix.IPPROTO_TCP
	binary.NativeEndian.PutUint32(request[statesAt:], 1<<unix.BPF_TCP_LISTEN)
	return netlink.Message{Header: netlink.Header{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: netlink.Request | netlink.Dump}, Data: request}
}
