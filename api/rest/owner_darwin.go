package rest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"strconv"

	"golang.org/x/sys/unix"
)

// unixOwner returns the uid of the user who listens on the Unix socket that conn is connected to.
func unixOwner(conn *net.UnixConn) (int, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var cred *unix.Xucred
	if failed := raw.Control(func(fd uintptr) {
		cred, err = unix.GetsockoptXucred(int(fd), unix.SOL_LOCAL, unix.LOCAL_PEERCRED)
	}); failed != nil {
		return 0, failed
	}
	if err != nil {
		return 0, err
	}
	return int(cred.Uid), nil
}

// tcpOwner returns the uid of the user who runs the server.
func tcpOwner(ctx context.Context, server, _ netip.AddrPort) (int, error) {
	sockets, err := lsof(ctx, server.Port(), "LISTEN")
	if err != nil {
		return 0, fmt.Errorf("cannot find the listening process: %w", err)
	}
	if l, ok := listenerAt(sockets, server); ok {
		return l.uid, nil
	}
	return 0, errors.New("on macOS only root can see the processes of other users")
}

// clientSockets returns sockets of this host, among which is the client's end of a connection if this user can see it.
func clientSockets(ctx context.Context, _, client netip.AddrPort) ([]socket, error) {
	return lsof(ctx, client.Port(), "ESTABLISHED")
}

// isInGroup reports false, because the group of Docker's socket on macOS is staff, which has all users.
func isInGroup(socket, int) bool { return false }

// lsof returns the TCP sockets that have a port at either end, and are in a state. It runs lsof, which is part of macOS.
// For users other than root, lsof finds only their own programs.
func lsof(ctx context.Context, port uint16, state string) ([]socket, error) {
	out, err := exec.CommandContext(ctx, "/usr/sbin/lsof", "-a", "-nP", "-iTCP:"+strconv.Itoa(int(port)), "-sTCP:"+state, "-Fun").Output()
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) { // lsof exits with 1 if it finds nothing
		return nil, err
	}
	return readLsof(string(out)), nil
}
