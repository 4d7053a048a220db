package sim

import (
	"math/rand/v2"
	"time"
)

// This script submits a job with more tasks than the cluster has room for, and then another job. The nodes must
// try again less and less often.
var _ = register(Script{
	Name: "no-room",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes+2)
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "api", 1)
	},
})
