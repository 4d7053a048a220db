package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
)

// This script makes every start fail on one node. That node always has the most free room, so it could win all
// auctions. The tasks must soon run elsewhere.
var _ = register(Script{
	Name: "starts-fail-on-one-node",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, deadline: 20 * time.Second}
		bad := rng.IntN(p.Nodes)
		p.add(at, bad, "fail", time.Minute)
		for i, name := range drawnNames[:2] {
			p.addWrite(at+time.Duration(i+1)*time.Second, p.other(rng, bad), "submit", name, 2)
		}
	},
	bugs: []Bug{
		plant("no-exclusion", "a node where a task failed skips the next auctions of the job, and is less preferred in later ones",
			core.Faults{Bidder: func(b *bidding.Bidder) { b.Excluded, b.RecentFailures = nil, 0 }}),
	},
})
