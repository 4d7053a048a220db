package core

import (
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// caller is a node that called for bids for an exclusive job.
type caller struct {
	job  string
	life int64
	from api.NodeID
}

// called notes a call for bids.
func (c *Core) called(from api.NodeID, call bidding.Call, now time.Time) {
	maps.DeleteFunc(c.callers, func(_ caller, at time.Time) bool { return now.Sub(at) >= spreadTime })
	if record.IsExclusive(call.Job) && !call.Dry {
		c.callers[caller{call.Job.Name, call.Life, from}] = now
	}
}

// rival returns the highest-ranked of the other nodes that auction the job, if it ranks above the
// auctioneer, or "". It counts even if it seems to be dead: its awards may not be known here yet.
func (c *Core) rival(auctioneer api.NodeID, k record.SlotKey, now time.Time) api.NodeID {
	first := auctioneer
	for who, at := range c.callers {
		if who.job == k.Job && who.life == k.Incarnation && now.Sub(at) < spreadTime && rendezvous(k.Job, who.from) > rendezvous(k.Job, first) {
			first = who.from
		}
	}
	if first == auctioneer {
		return ""
	}
	return first
}
