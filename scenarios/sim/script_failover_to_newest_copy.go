package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/planted"
)

// This script cuts off one host for a while, so that its replica is stale if it has one, and then crashes the primary of jobFailover. The
// newest replica has to be promoted.
var _ = register(Script{
	Name: "failover-to-newest-copy",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.Nodes = 4
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobFailover, 2)
		p.add(at+10*time.Second, rng.IntN(p.Nodes), "isolate", 11*time.Second)
		p.addOf(at+20*time.Second, "owner", jobFailover, "crash", 0)
	},
	bugs: []Bug{
		plant("any-copy", "the newest copy takes over", core.Faults{Bug: planted.PromotesAnyReplica}).from(1),
	},
})
