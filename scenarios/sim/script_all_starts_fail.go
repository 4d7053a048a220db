package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
)

// This script makes every start of a task fail for a while. The nodes must wait longer after each failure, and
// start the tasks in the end.
var _ = register(Script{
	Name: "all-starts-fail",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		for i := range p.Nodes {
			p.add(at, i, "fail", 45*time.Second)
		}
		p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", "web", 1)
		p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", "batch", 1)
	},
	bugs: []Bug{
		plant("no-backoff", "the pause before a slot is tried again grows with its failures",
			core.Faults{World: noBackoff, Bidder: func(b *bidding.Bidder) { b.Excluded = nil }}),
		plant("stopped-serves", "an attempt that has stopped or failed does not serve its slot", core.Faults{World: endedServe}),
		plant("start-again", "an attempt that has ended is never started again", core.Faults{Local: restartFailed}),
	},
})
