package docker

import (
	"context"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// socketOwner returns the process that has opened a Unix socket, and its user. For an engine's socket, that is the engine or its service
// manager. The PID is 0 if the process is outside this PID namespace.
func socketOwner(ctx context.Context, socket string) (pid, uid int, err error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return 0, 0, err
	}
	defer conn.Close()

	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return 0, 0, err
	}

	var owner *unix.Ucred
	var queryErr error
	err = raw.Control(func(fd uintptr) { owner, queryErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err != nil {
		return 0, 0, err
	}
	if queryErr != nil {
		return 0, 0, queryErr
	}
	return int(owner.Pid), int(owner.Uid), nil
}
