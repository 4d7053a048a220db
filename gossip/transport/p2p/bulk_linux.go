package p2p

import (
	"cmp"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// bulkPriority is Linux's socket priority for bulk traffic (TC_PRIO_BULK). A network device with the queueing
// discipline pfifo_fast, as on Debian, sends such packets only when there are no others.
const bulkPriority = 2

// Linux hands up to 64 KiB at a time to a network device, which sends them in one burst. On a slow link, control
// messages between nodes would wait behind it. So a bulk connection writes smaller chunks.
const (
	chunksPerSecond = 2000      // a chunk is what the link sends in 1/chunksPerSecond of a second
	maxChunk        = 256 << 10 // bytes; the rate is looked up again after that many
)

// noiseReadAhead is the size in bytes of the buffered reads of the Noise transport, which can use a partial
// result. A larger read asks for the rest of one message, which is of no use before it is complete.
const noiseReadAhead = 4096

// SetBulkPriority gives the packets of a socket the lowest priority. It does nothing if the socket is closed.
func SetBulkPriority(c syscall.Conn) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_PRIORITY, bulkPriority) })
	}
}

func (s *socket) Write(b []byte) (n int, err error) {
	s.writesBegun.Add(1)
	defer s.writesEnded.Add(1)

	if !s.bulk.Load() {
		return s.tcpConn.Write(b)
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	failed := s.raw.Write(func(fd uintptr) bool {
		for n < len(b) && err == nil {
			if s.chunkLeft == 0 {
				s.chunkLeft = chunkSize(int(fd))
			}
			part, flags := b[n:], unix.MSG_NOSIGNAL
			if len(part) >= s.chunkLeft {
				part, flags = part[:s.chunkLeft], flags|unix.MSG_EOR // MSG_EOR keeps the kernel from merging it with the next chunk
			}
			var sent int
			sent, err = unix.SendmsgN(int(fd), part, nil, nil, flags)
			switch err {
			case nil:
				n += sent
				s.chunkLeft -= sent
			case unix.EINTR:
				err = nil
			case unix.EAGAIN:
				err = nil
				return false
			}
		}
		return true
	})
	return n, cmp.Or(failed, os.NewSyscallError("sendmsg", err))
}

// chunkSize returns how many bytes a bulk connection should write at a time: whole TCP segments, by its pacing
// rate.
func chunkSize(fd int) int {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil || info.Snd_mss == 0 || info.Pacing_rate == 0 { // as under an emulation of Linux
		return maxChunk
	}
	packet := uint64(info.Snd_mss)
	return int(min(max(info.Pacing_rate/chunksPerSecond/packet, 1)*packet, maxChunk))
}

// Read reads from the socket. For a large read on a bulk connection it sets SO_RCVLOWAT, so that the process wakes
// once for the rest of a message and not for each packet. That saves a quarter of the CPU time of a transfer over
// a slow link.
func (s *socket) Read(b []byte) (n int, err error) {
	if !s.bulk.Load() || len(b) <= noiseReadAhead {
		return s.tcpConn.Read(b)
	}
	waited := false
	failed := s.raw.Read(func(fd uintptr) bool {
		for n < len(b) && err == nil {
			var got int
			got, err = unix.Read(int(fd), b[n:])
			switch err {
			case nil:
				n += got
				if got == 0 {
					err = io.EOF
				}
			case unix.EINTR:
				err = nil
			case unix.EAGAIN:
				waited = true
				err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVLOWAT, len(b)-n)
				return err != nil
			}
		}
		if waited {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVLOWAT, 1) // cannot fail where the call above worked
		}
		return true
	})
	return n, cmp.Or(failed, err)
}
