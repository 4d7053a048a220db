package status

import (
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// AuctionID returns the id of the last auction of an unserved slot that found no taker, or "".
func AuctionID(w *world.World, k record.SlotKey) string {
	if v := w.VacancyOf(k); v != nil {
		return v.AuctionID
	}
	return ""
}
