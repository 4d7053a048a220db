package activity

import (
	"errors"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// readCounters queries the kernel about a TCP socket.
func readCounters(conn syscall.RawConn) (counters, error) {
	var info *unix.TCPInfo
	var unread int
	var infoErr, unreadErr error
	controlErr := conn.Control(func(fd uintptr) {
		info, infoErr = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		unread, unreadErr = unix.IoctlGetInt(int(fd), unix.SIOCINQ)
	})
	if err := errors.Join(controlErr, infoErr, unreadErr); err != nil {
		return counters{}, err
	}

	// The ages have a resolution of a few milliseconds. Within that time, the side that has sent less often is taken to owe a reply.
	unanswered := info.Last_data_sent < info.Last_data_recv
	if info.Last_data_sent == info.Last_data_recv {
		unanswered = info.Data_segs_out > info.Data_segs_in
	}

	return counters{
		sent:       info.Bytes_sent,
		received:   info.Bytes_received,
		silence:    time.Duration(min(info.Last_data_sent, info.Last_data_recv)) * time.Millisecond,
		unanswered: unanswered && info.Data_segs_out > 0,
		unread:     unread > 0,
	}, nil
}
