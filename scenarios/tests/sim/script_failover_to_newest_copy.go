package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off one host for a while, so that its copy is stale if it has one, and then crashes the primary of jobFailover. The
// newest copy has to be promoted.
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
})
