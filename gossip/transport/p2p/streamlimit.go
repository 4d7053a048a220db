package p2p

import (
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
)

// StreamLimit limits how many streams are served at once, in all and for each peer, so that one
// peer cannot use up what the others need.
type StreamLimit struct {
	max, maxPerPeer int

	mu      sync.Mutex
	total   int
	perPeer map[peer.ID]int
}

// NewStreamLimit returns a limit of at most total streams, of which at most perPeer belong to one
// peer.
func NewStreamLimit(total, perPeer int) *StreamLimit {
	return &StreamLimit{max: total, maxPerPeer: perPeer, perPeer: make(map[peer.ID]int)}
}

// Acquire counts a stream of id. It returns false if there are too many already. The caller must
// call Release when the stream ends.
func (l *StreamLimit) Acquire(id peer.ID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.total == l.max || l.perPeer[id] == l.maxPerPeer {
		return false
	}
	l.total++
	l.perPeer[id]++
	return true
}

// Release ends the count of a stream of id.
func (l *StreamLimit) Release(id peer.ID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total--
	l.perPeer[id]--
	if l.perPeer[id] == 0 {
		delete(l.perPeer, id)
	}
}
