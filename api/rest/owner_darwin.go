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

// tcpOwner returns the uid of the user who runs the server. It runs lsof, which is part of macOS.
// For users other than root, lsof finds only their own programs.
func tcpOwner(ctx context.Context, server, _ netip.AddrPort) (int, error) {
	out, err := exec.CommandContext(ctx, "/usr/sbin/lsof", "-a", "-nP",
		"-iTCP:"+strconv.Itoa(int(server.Port())), "-sTCP:LISTEN", "-Fun").Output()
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) { // lsof exits with 1 if it finds nothing
		return 0, fmt.Errorf("cannot find the listening process: %w", err)
	}
	if l, ok := listenerAt(readLsof(string(out)), server); ok {
		return l.uid, nil
	}
	return 0, errors.New("on macOS only root can see the processes of other users")
}
