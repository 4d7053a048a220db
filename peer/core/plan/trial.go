package plan

import (
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// FirstAuctionOf returns those of the slots that would be auctioned first, for a dry run. If all would have to wait, it returns all.
func FirstAuctionOf(w *world.World, job *record.Job, slots []int) []int {
	if first := slotsForNextAuction(w, job, slots); len(first) > 0 {
		return first
	}
	return slots
}
