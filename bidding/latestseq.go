package bidding

import "github.com/exitae337/orchestergo/api"

// SeqKey identifies the awards whose sequence numbers a bidder compares: those of one slot from one boot of an
// auctioneer.
type SeqKey struct {
	Auctioneer  api.NodeID
	Boot        string
	Job         string
	Incarnation int64
	Slot        int
}

// LatestSeq remembers the highest [Award.Seq] that a bidder has received for each slot from each auctioneer, so
// that the bidder can refuse awards that arrive out of order. Old entries are evicted, but not before many other
// slots were awarded, so that no message of that age can still be in flight. It is not safe for concurrent use.
type LatestSeq struct {
	limit         int
	recent, older map[SeqKey]uint64 // older is dropped when recent is full
}

// NewLatestSeq returns a LatestSeq that remembers at least the last limit slots, and at most twice as many.
func NewLatestSeq(limit int) *LatestSeq {
	return &LatestSeq{limit: max(1, limit), recent: map[SeqKey]uint64{}}
}

// Highest returns the highest number received for key, or 0.
func (h *LatestSeq) Highest(key SeqKey) uint64 {
	return max(h.recent[key], h.older[key])
}

// Note records the sequence number of a received award, and returns the highest number previously received for the key.
func (h *LatestSeq) Note(key SeqKey, seq uint64) (previousHighest uint64) {
	previousHighest = h.Highest(key)

	// If a new key does not fit, evict the older generation and start a new one.
	_, exists := h.recent[key]
	if !exists && len(h.recent) >= h.limit {
		h.older = h.recent
		h.recent = make(map[SeqKey]uint64, h.limit)
	}

	h.recent[key] = max(previousHighest, seq)
	return previousHighest
}
