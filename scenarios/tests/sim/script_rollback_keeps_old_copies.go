package sim

import (
	"math/rand/v2"
	"time"
)

// This script updates a job to a version whose tasks crash. The old instances still run, and must go on when the job gets its earlier
// version again.
var _ = register(Script{
	Name: "rollback-keeps-old-copies",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, alwaysServed: true, currentStays: true, checksHealth: rng.IntN(2) == 0}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 1+rng.IntN(3))
		p.addWrite(at+15*time.Second, rng.IntN(p.Nodes), "spoil", "web", 0)
	},
})
