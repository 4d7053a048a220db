package p2p

import (
	"errors"
	"net"
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"golang.org/x/sync/semaphore"
)

// Limits of yamux's flow control windows, in bytes. A window is how much of a stream may be sent before the
// receiver has read it. Each begins with 256 KiB, and grows while it limits the throughput, as on links with a
// high latency.
const (
	maxWindow = 8 << 20   // of one stream; about 30 MB/s at a round-trip time of 100 ms, where 1 MiB allows 4 MB/s
	maxGrowth = 256 << 20 // of all windows of a host together; when it is used up, windows stay as they are
)

var errNoGrowth = errors.New("the total stream window limit is reached")

// muxer is yamux with a limit for the growth of all windows together.
type muxer struct {
	yamux  *yamux.Transport
	peers  func() int // returns with how many the host is connected
	growth *semaphore.Weighted
}

func newMuxer(peers func() int) *muxer {
	y := *yamux.DefaultTransport
	y.MaxStreamWindowSize = maxWindow
	y.MaxMessageSize = maxFrame
	return &muxer{&y, peers, semaphore.NewWeighted(maxGrowth)}
}

func (m *muxer) NewConn(c net.Conn, isServer bool, scope network.PeerScope) (network.MuxedConn, error) {
	c = newBatchConn(c)
	muxed, err := spacePings(*m.yamux, m.peers(), isServer).NewConn(c, isServer, growthScope{scope, m.growth})
	if err != nil {
		return nil, err
	}
	return &retirable{MuxedConn: muxed}, nil
}

// growthScope is the scope in which yamux reserves the memory for a connection.
type growthScope struct {
	network.PeerScope
	growth *semaphore.Weighted
}

// BeginSpan returns the memory scope of a new stream, whose window grows within the host's common limit.
func (s growthScope) BeginSpan() (network.ResourceScopeSpan, error) {
	span, err := s.PeerScope.BeginSpan()
	if err != nil {
		return nil, err
	}
	return &growthSpan{ResourceScopeSpan: span, growth: s.growth}, nil
}

// growthSpan is the memory of one stream.
type growthSpan struct {
	network.ResourceScopeSpan
	growth *semaphore.Weighted

	mu    sync.Mutex // guards the fields below
	taken int64      // from growth
	done  bool
}

// ReserveMemory is called for the first window of a stream with the highest priority, and with a
// lower one when the window grows.
func (s *growthSpan) ReserveMemory(size int, prio uint8) error {
	if prio == network.ReservationPriorityAlways {
		return s.ResourceScopeSpan.ReserveMemory(size, prio)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done || !s.growth.TryAcquire(int64(size)) {
		return errNoGrowth
	}
	if err := s.ResourceScopeSpan.ReserveMemory(size, prio); err != nil {
		s.growth.Release(int64(size))
		return err
	}
	s.taken += int64(size)
	return nil
}

// Done releases the stream's memory. yamux calls it when the stream ends, sometimes twice.
func (s *growthSpan) Done() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.growth.Release(s.taken)
	s.taken, s.done = 0, true
	s.ResourceScopeSpan.Done()
}
