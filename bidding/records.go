package bidding

import (
	"slices"
	"sync"

	"github.com/exitae337/orchestergo/api"
)

// Limits of AuctionRecords: the number of auctions, and of slots and awards in all of them together. One auction
// can have about a hundred thousand.
const (
	maxRecords = 1000
	maxRows    = 200_000
)

// AuctionRecords keeps the records of the latest auctions in memory. It is safe for concurrent use.
type AuctionRecords struct {
	mu    sync.RWMutex // guards the fields below
	order []string     // IDs, oldest first
	byID  map[string]api.Sheet
	rows  int
}

// NewAuctionRecords returns an empty store.
func NewAuctionRecords() *AuctionRecords {
	return &AuctionRecords{byID: map[string]api.Sheet{}}
}

// Add stores an auction record, and evicts the oldest records if the store is over its limits. The new record is never evicted by this
// call.
func (k *AuctionRecords) Add(s api.Sheet) {
	k.mu.Lock()
	defer k.mu.Unlock()

	if _, ok := k.byID[s.ID]; ok {
		return
	}

	k.order = append(k.order, s.ID)
	k.byID[s.ID] = s
	k.rows += recordSize(s)

	for len(k.order) > 1 && (len(k.order) > maxRecords || k.rows > maxRows) {
		k.rows -= recordSize(k.byID[k.order[0]])
		delete(k.byID, k.order[0])
		k.order = slices.Delete(k.order, 0, 1)
	}
}

func recordSize(s api.Sheet) int { return len(s.Slots) + len(s.Awards) }

// Get returns the record of an auction, if it is still stored. Its slices are shared and must not be changed.
func (k *AuctionRecords) Get(id string) (api.Sheet, bool) {
	k.mu.RLock()
	defer k.mu.RUnlock()
	s, ok := k.byID[id]
	return s, ok
}

// Of returns the records of all stored auctions of a slot, newest first. Their slices are shared and must not be
// changed.
func (k *AuctionRecords) Of(job string, incarnation int64, slot int) []api.Sheet {
	k.mu.RLock()
	defer k.mu.RUnlock()
	var out []api.Sheet
	for _, id := range slices.Backward(k.order) {
		if s := k.byID[id]; s.Job == job && s.Life == incarnation && slices.Contains(s.Slots, slot) {
			out = append(out, s)
		}
	}
	return out
}

// RecordForSlot trims an auction record to the parts about one slot, so that it fits into a message.
func RecordForSlot(s api.Sheet, slot int) api.Sheet {
	s.Slots = []int{slot}
	rows := []api.SheetRow{}
	for _, row := range s.Awards {
		if row.Slot == slot {
			rows = append(rows, row)
		}
	}
	s.Awards = rows
	return s
}
