package sim

import (
	"math/rand/v2"
	"time"
)

// This script drains the node that has tasks with volumes. The tasks must leave it.
var _ = register(Script{
	Name: "drain-with-volumes",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, deadline: 40 * time.Second}
		p.Nodes = max(p.Nodes, 3)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "vault", 1+rng.IntN(2))
		p.addOf(at+8*time.Second, "owner", "vault", "drain", 0)
	},
})
