package rest

import (
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/mdlayher/netlink"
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

// diagRequest is struct inet_diag_req_v2.
type diagRequest struct {
	Family, Protocol uint8
	_                [6]byte
	ID               diagID
}

// diagResponse is struct inet_diag_msg.
type diagResponse struct {
	Family, State uint8
	_             [2]byte
	ID            diagID
	_             [12]byte
	UID, Inode    uint32
}

// serverSockets returns the listener at server and the server's end of a connection. It fails unless it finds both.
func serverSockets(server, client netip.AddrPort) ([]socket, error) {
	// Look up the listener first. Otherwise, a process could accept the connection between the two lookups and then hand the port to a
	// trusted process.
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

// findSocket returns the TCP socket that receives packets from remote to local. This is a listener if there is no such connection.
func findSocket(local, remote netip.AddrPort) (socket, error) {
	req := diagRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, ID: diagID{Cookie: anyCookie}}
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

	at := func(ip [16]byte, port [2]byte) netip.AddrPort {
		addr := netip.AddrFrom16(ip).Unmap()
		if resp.Family == unix.AF_INET {
			addr = netip.AddrFrom4([4]byte(ip[:4]))
		}
		return netip.AddrPortFrom(addr, binary.BigEndian.Uint16(port[:]))
	}
	return socket{
		local: at(resp.ID.Local, resp.ID.LocalPort), remote: at(resp.ID.Remote, resp.ID.RemotePort),
		uid: int(resp.UID), open: resp.Inode != 0, connecting: resp.State == unix.BPF_TCP_SYN_SENT, inode: uint64(resp.Inode),
	}, nil
}

// diagTimeout is only a safeguard: the kernel answers during the write.
const diagTimeout = time.Second

// askKernel sends req and returns the response. Other users cannot forge the response, because sending to a process's sock_diag socket
// requires CAP_NET_ADMIN.
func askKernel(req diagRequest) (resp diagResponse, err error) {
	body, err := binary.Append(nil, binary.NativeEndian, req)
	if err != nil {
		return resp, err
	}

	conn, err := netlink.Dial(unix.NETLINK_SOCK_DIAG, nil)
	if err != nil {
		return resp, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(diagTimeout)); err != nil {
		return resp, err
	}

	header := netlink.Header{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: netlink.Request}
	replies, err := conn.Execute(netlink.Message{Header: header, Data: body})
	if err != nil {
		return resp, err
	}
	if len(replies) == 0 || replies[0].Header.Type != header.Type {
		return resp, errNoSocket
	}

	_, err = binary.Decode(replies[0].Data, binary.NativeEndian, &resp)
	return resp, err
}
