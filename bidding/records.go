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
func (k *AuctionRecords) Add(record api.Sheet) {
	k.mu.Lock()
	defer k.mu.Unlock()

	if _, ok := k.byID[record.ID]; ok {
		return
	}

	k.order = append(k.order, record.ID)
	k.byID[record.ID] = record
	k.rows += recordSize(record)

	for len(k.order) > 1 && k.isOverLimit() {
		oldest := k.order[0]
		k.rows -= recordSize(k.byID[oldest])
		delete(k.byID, oldest)
		k.order = slices.Delete(k.order, 0, 1)
	}
}

func (k *AuctionRecords) isOverLimit() bool { return len(k.order) > maxRecords || k.rows > maxRows }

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

	var records []api.Sheet
	for _, id := range slices.Backward(k.order) {
		record := k.byID[id]
		sameJob := record.Job == job && record.Life == incarnation
		if sameJob && slices.Contains(record.Slots, slot) {
			records = append(records, record)
		}
	}
	return records
}

// RecordForSlot trims an auction record to the parts about one slot, so that it fits into a message.
func RecordForSlot(record api.Sheet, slot int) api.Sheet {
	trimmed := record
	trimmed.Slots = []int{slot}
	trimmed.Awards = []api.SheetRow{}
	for _, row := range record.Awards {
		if row.Slot == slot {
			trimmed.Awards = append(trimmed.Awards, row)
		}
	}
	return trimmed
}
