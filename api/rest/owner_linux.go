package rest

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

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
	sockets, err := socketsIn(proc)
	if err != nil {
		return 0, err
	}
	return ownerAmong(sockets, server, client)
}

// clientSockets returns sockets of this host, among which is the client's end of a connection if that exists. Like tcpOwner, it falls back
// to the socket tables, because some sandboxes have no sock_diag.
func clientSockets(_ context.Context, server, client netip.AddrPort) (sockets []socket, err error) {
	end, err := findSocket(client, server)
	sockets = []socket{end}
	if err != nil {
		sockets, err = socketsIn("/proc")
	}
	return slices.DeleteFunc(sockets, func(s socket) bool { return isUnmapped(s.uid) }), err
}

// isUnmapped reports whether uid may stand for any user outside the user namespace of this process.
func isUnmapped(uid int) bool {
	const overflowUID, allUIDs = 65534, "4294967295"
	if uid != overflowUID {
		return false
	}
	mapping, err := os.ReadFile("/proc/self/uid_map") // missing if the kernel has no user namespaces
	return err == nil && !strings.Contains(string(mapping), allUIDs)
}

// socketsIn returns all TCP sockets in the tables of the procfs mounted at proc.
func socketsIn(proc string) ([]socket, error) {
	kernel, err := procfs.NewFS(proc)
	if err != nil {
		return nil, err
	}
	table, err := kernel.NetTCP() //nolint:staticcheck // this is for when netlink gives no answer
	if err != nil {
		return nil, err
	}
	table6, err := kernel.NetTCP6()                    //nolint:staticcheck // as for NetTCP above
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the kernel may have no IPv6
		return nil, err
	}
	at := func(ip net.IP, port uint64) netip.AddrPort {
		a, _ := netip.AddrFromSlice(ip)
		return netip.AddrPortFrom(a.Unmap(), uint16(port))
	}
	var sockets []socket
	for _, row := range append(table, table6...) {
		sockets = append(sockets, socket{
			local: at(row.LocalAddr, row.LocalPort), remote: at(row.RemAddr, row.RemPort),
			uid: int(row.UID), open: row.Inode != 0, connecting: row.St == unix.BPF_TCP_SYN_SENT, inode: row.Inode,
		})
	}
	return sockets, nil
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
