package rest

import (
	"encoding/binary"
	"errors"
	"net/netip"

	"golang.org/x/sys/unix"
)

// diagID is struct inet_diag_sockid of sock_diag(7). Ports and addresses are in network byte order.
type diagID struct {
	LocalPort, RemotePort [2]byte
	Local, Remote         [16]byte
	Interface             uint32
	Cookie                uint64
}

// anyCookie is the cookie of a request that finds a socket by its addresses alone.
const anyCookie = ^uint64(0)

// diagRequest is a netlink message with a struct inet_diag_req_v2.
type diagRequest struct {
	Header           unix.NlMsghdr
	Family, Protocol uint8
	_                [6]byte
	ID               diagID
}

// diagResponse is a netlink message with a struct inet_diag_msg.
type diagResponse struct {
	Header     unix.NlMsghdr
	Family     uint8
	_          [3]byte
	ID         diagID
	_          [12]byte
	UID, Inode uint32
}

// errNoSocket is the error if the kernel has no such socket, or does not tell.
var errNoSocket = errors.New("the kernel names no such socket")

// serverSockets returns the listener at server and the server's end of a connection. It fails unless it finds both.
func serverSockets(server, client netip.AddrPort) ([]socket, error) {
	// The listener comes first. If it came last, a program could accept the connection in between, and leave the port
	// to one that is trusted.
	listener, err := findSocket(server, netip.AddrPortFrom(client.Addr(), 0))
	if err != nil {
		return nil, err
	}
	end, err := findSocket(server, client)
	if err != nil {
		return nil, err
	}
	if end.local != server || end.remote != client {
		return nil, errNoSocket
	}
	return []socket{listener, end}, nil
}

// findSocket returns the TCP socket that gets packets from remote to local: their connection, or else a listener.
func findSocket(local, remote netip.AddrPort) (socket, error) {
	req := diagRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, ID: diagID{Cookie: anyCookie}}
	req.Header = unix.NlMsghdr{Len: uint32(binary.Size(req)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	if local.Addr().Is4() {
		req.Family = unix.AF_INET
	}
	binary.BigEndian.PutUint16(req.ID.LocalPort[:], local.Port())
	binary.BigEndian.PutUint16(req.ID.RemotePort[:], remote.Port())
	copy(req.ID.Local[:], local.Addr().AsSlice())
	copy(req.ID.Remote[:], remote.Addr().AsSlice())
	resp, err := askKernel(req)
	if err != nil {
		return socket{}, err
	}
	if resp.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		return socket{}, errNoSocket
	}
	at := func(ip [16]byte, port [2]byte) netip.AddrPort {
		addr := netip.AddrFrom16(ip).Unmap()
		if resp.Family == unix.AF_INET {
			addr = netip.AddrFrom4([4]byte(ip[:4]))
		}
		return netip.AddrPortFrom(addr, binary.BigEndian.Uint16(port[:]))
	}
	return socket{
		local: at(resp.ID.Local, resp.ID.LocalPort), remote: at(resp.ID.Remote, resp.ID.RemotePort),
		uid: int(resp.UID), open: resp.Inode != 0,
	}, nil
}

// askKernel sends req and returns the response. It never waits, since the kernel answers during the write.
func askKernel(req diagRequest) (resp diagResponse, err error) {
	message, err := binary.Append(nil, binary.NativeEndian, req)
	if err != nil {
		return resp, err
	}
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return resp, err
	}
	defer func() { _ = unix.Close(fd) }()
	if _, err := unix.Write(fd, message); err != nil {
		return resp, err
	}
	answer := make([]byte, binary.Size(resp)) // the attributes that follow are cut off
	n, from, err := unix.Recvfrom(fd, answer, unix.MSG_DONTWAIT)
	if err != nil {
		return resp, err
	}
	if sender, ok := from.(*unix.SockaddrNetlink); !ok || sender.Pid != 0 {
		return resp, errors.New("the answer is not from the kernel")
	}
	_, err = binary.Decode(answer[:n], binary.NativeEndian, &resp)
	return resp, err
}
