package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
)

// This script submits a job with more tasks than the cluster has room for, and then another job. The nodes must
// try again less and less often.
var _ = register(Script{
	Name: "no-room",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes+2)
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "api", 1)
	},
	bugs: []Bug{
		plant("no-ledger", "a node only accepts tasks that it has room for", core.Faults{Bidder: func(b *bidding.Bidder) {
			b.Ledger = bidding.NewLedger(api.Resources{CPUs: 1 << 40, Memory: 1 << 60}, nil)
		}}),
		plant("no-pause", "a slot that no node has room for is tried again less and less often", core.Faults{World: noPause}),
		{Name: "take-over-anyway", Rule: "no node takes over from one that says it takes care of the job", StepInAnyway: true, Seed: 23},
	},
})
