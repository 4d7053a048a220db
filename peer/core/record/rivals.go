package record

import "github.com/exitae337/orchestergo/api"

// Two nodes that lose sight of each other for a moment may both auction a job before the records
// of either tell of the other's awards. If the job is a service, one copy stops again. If two
// copies would be a fault, the nodes that both have called for bids give the slot only to the
// auctioneer that ranks higher. The other one hears of that and leaves the slot alone for a
// while, since there may be nodes that only it has called.
//
// If the lower-ranked auctioneer was first, the node that accepted its award says so in its bid
// to the other. So an auction of such a job waits for the bids of all nodes that it asks, for up
// to [bidding.MaxDeadline].

// IsExclusive reports whether two copies of a task of the job at once would be a fault.
func IsExclusive(j api.Job) bool { return j.StopFirst() || j.Frozen() }
