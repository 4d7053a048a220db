package p2p

import (
	"time"

	"golang.org/x/sys/unix"
)

type tcpPulse struct{ *socket }

func pulseOf(s *socket) Pulse { return tcpPulse{s} }

func (p tcpPulse) IsIdle() bool { return p.writesAcked.Load() == p.writesBegun.Load() }

func (p tcpPulse) Read() (PulseReading, bool) {
	acked := p.writesEnded.Load() // the bytes of later writes may be missing from the reading

	var info *unix.TCPInfo
	var failed error
	err := p.raw.Control(func(fd uintptr) { info, failed = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	if err != nil || failed != nil {
		return PulseReading{}, false
	}

	if info.Unacked > 0 || info.Notsent_bytes > 0 || info.Probes > 0 {
		acked = -1
	}
	p.writesAcked.Store(acked)

	return PulseReading{
		Quiet:      time.Duration(min(info.Last_ack_recv, info.Last_data_recv)) * time.Millisecond,
		Unanswered: int(info.Probes) + int(info.Retransmits),
		RoundTrip:  time.Duration(info.Min_rtt) * time.Microsecond, // the average would include delayed ACKs
	}, true
}

// A tcpOption is a socket option with its value.
type tcpOption struct{ name, value int }

func (p tcpPulse) Quicken() (restore func()) {
	// The count is the highest that Linux allows, so that the kernel gives up about as late as usual.
	before := p.swap([]tcpOption{{unix.TCP_KEEPCNT, 127}, {unix.TCP_KEEPINTVL, 1}, {unix.TCP_KEEPIDLE, 1}})
	return func() { p.swap(before) }
}

// swap sets the options, and returns their earlier values. It does nothing if the socket is closed.
func (p tcpPulse) swap(options []tcpOption) (before []tcpOption) {
	_ = p.raw.Control(func(fd uintptr) {
		for _, o := range options {
			value, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, o.name)
			if err == nil && unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, o.name, o.value) == nil {
				before = append(before, tcpOption{o.name, value})
			}
		}
	})
	return before
}
