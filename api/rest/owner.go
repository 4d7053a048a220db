package rest

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// errElsewhere indicates that the server is on another host.
var errElsewhere = errors.New("the server is on another host")

// errNoSocket indicates that the socket does not exist, or that the kernel did not report it.
var errNoSocket = errors.New("socket not found")

// ownerOf returns the uid of the user who runs the server at the other end of conn. It fails with
// errElsewhere if the server is on another host.
func ownerOf(ctx context.Context, conn net.Conn) (int, error) {
	if c, ok := conn.(*net.UnixConn); ok {
		return unixOwner(c)
	}
	server := addrPort(conn.RemoteAddr().String())
	client := addrPort(conn.LocalAddr().String())
	if !server.Addr().IsLoopback() && server.Addr() != client.Addr() {
		return 0, errElsewhere
	}
	return tcpOwner(ctx, server, client)
}

// clientOf returns the client's socket of an accepted connection. It fails unless a program of this host has that socket open.
func clientOf(ctx context.Context, conn net.Conn) (socket, error) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return socket{}, errNoSocket
	}

	server := addrPort(conn.LocalAddr().String())
	client := addrPort(conn.RemoteAddr().String())
	sockets, err := clientSockets(ctx, server, client)
	if err != nil {
		return socket{}, err
	}
	i := slices.IndexFunc(sockets, func(s socket) bool { return s.local == client && s.remote == server && s.open && !s.connecting })
	if i < 0 {
		return socket{}, errNoSocket
	}

	// After a reset, the same addresses can belong to a new connection of another user. An empty write then fails.
	_, err = tcp.Write(nil)
	return sockets[i], err
}

// addrPort parses an address and normalizes it for comparison.
func addrPort(s string) netip.AddrPort {
	a, _ := netip.ParseAddrPort(s) // if that fails, the zero value matches no address
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

// A socket is a TCP socket on this host.
type socket struct {
	local, remote netip.AddrPort // the remote port of a listener is 0
	uid           int            // the socket's owner
	open          bool           // a program has it open; false if the connection is not accepted yet or already closed
	connecting    bool           // it has sent a SYN, and has no connection yet
	inode         uint64         // identifies an open socket among the files of a process; only on Linux
}

// listenerAt returns the socket that accepts connections to server. A listener on exactly that
// address takes precedence over one on all addresses.
func listenerAt(sockets []socket, server netip.AddrPort) (best socket, ok bool) {
	most := 0
	for _, s := range sockets {
		score, at := 0, s.local.Addr()
		switch {
		case s.local.Port() != server.Port() || s.remote.Port() != 0:
		case at == server.Addr():
			score = 3
		case at.IsUnspecified() && at.Is4() && server.Addr().Is4():
			score = 2
		case at.IsUnspecified() && at.Is6(): // such a listener usually accepts IPv4 too
			score = 1
		}
		if score > most {
			best, most = s, score
		}
	}
	return best, most > 0
}

// readLsof parses the sockets that lsof -Fun prints. Each program has a line "p" with its pid and
// a line "u" with its uid, followed by a line "n" for each socket: "LOCAL" or "LOCAL->REMOTE".
func readLsof(out string) (all []socket) {
	uid := -1 // unknown
	for line := range strings.Lines(out) {
		kind, value := line[:1], strings.TrimSpace(line[1:])
		switch kind {
		case "p":
			uid = -1
		case "u":
			if n, err := strconv.Atoi(value); err == nil {
				uid = n
			}
		case "n":
			if port, ok := strings.CutPrefix(value, "*:"); ok {
				value = "[::]:" + port
			}
			local, remote, _ := strings.Cut(value, "->")
			all = append(all, socket{local: addrPort(local), remote: addrPort(remote), uid: uid, open: true})
		}
	}
	return all
}
