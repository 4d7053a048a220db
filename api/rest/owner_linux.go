package rest

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/netip"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// unixOwner returns the uid of the user who listens on the Unix socket that conn is connected to.
func unixOwner(conn *net.UnixConn) (int, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var cred *unix.Ucred
	if failed := raw.Control(func(fd uintptr) {
		cred, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	}); failed != nil {
		return 0, failed
	}
	if err != nil {
		return 0, err
	}
	return int(cred.Uid), nil
}

// tcpOwner returns the uid of the server process. It queries the kernel for the server's sockets, and falls back to the socket tables in
// /proc. The tables can have thousands of rows, and orch port-forward calls tcpOwner for every connection.
func tcpOwner(_ context.Context, server, client netip.AddrPort) (int, error) {
	if sockets, err := serverSockets(server, client); err == nil {
		return ownerAmong(sockets, server, client)
	}
	return ownerIn("/proc", server, client)
}

// ownerIn is like tcpOwner, but reads the socket tables of the procfs mounted at proc.
func ownerIn(proc string, server, client netip.AddrPort) (int, error) {
	kernel, err := procfs.NewFS(proc)
	if err != nil {
		return 0, err
	}
	table, err := kernel.NetTCP() //nolint:staticcheck // this is for when netlink gives no answer
	if err != nil {
		return 0, err
	}
	table6, err := kernel.NetTCP6()                    //nolint:staticcheck // as for NetTCP above
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the kernel may have no IPv6
		return 0, err
	}
	at := func(ip net.IP, port uint64) netip.AddrPort {
		a, _ := netip.AddrFromSlice(ip)
		return netip.AddrPortFrom(a.Unmap(), uint16(port))
	}
	var sockets []socket
	for _, row := range append(table, table6...) {
		sockets = append(sockets,
			socket{local: at(row.LocalAddr, row.LocalPort), remote: at(row.RemAddr, row.RemPort), uid: int(row.UID), open: row.Inode != 0})
	}
	return ownerAmong(sockets, server, client)
}

// ownerAmong returns the uid that owns the server's end of a connection. It prefers the accepted socket to the listener, because another
// process may have taken over the port.
func ownerAmong(sockets []socket, server, client netip.AddrPort) (int, error) {
	known := false
	for _, s := range sockets {
		if s.local == server && s.remote == client {
			if s.open {
				return s.uid, nil
			}
			known = true
		}
	}
	if l, ok := listenerAt(sockets, server); ok {
		return l.uid, nil
	}
	if known {
		return 0, errors.New("the server closed the connection")
	}
	return 0, nil // the kernel forwards the connection, for example to a container, and only root can set that up
}
