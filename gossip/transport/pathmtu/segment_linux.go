package pathmtu

import "golang.org/x/sys/unix"

// setSegmentSize limits the segments of a socket that is not connected yet. If the kernel refuses, the socket still serves on most paths.
func setSegmentSize(fd uintptr, size mss) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, int(size))
}

// segmentSize returns how many bytes fill a segment of a connected socket, or 0 if that is not known.
func segmentSize(fd uintptr) int {
	size, _ := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG)
	return size
}
