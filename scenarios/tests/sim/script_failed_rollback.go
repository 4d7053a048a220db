package sim

import (
	"math/rand/v2"
	"time"
)

// This script updates a job to a version that crashes and corrupts its data. The job must go back once, and not
// start its tasks again and again when these fail too.
var _ = register(Script{
	Name: "failed-rollback",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobCorrupting, 1)
		p.addWrite(at+5*time.Second+time.Duration(rng.Int64N(int64(5*time.Second))), rng.IntN(p.Nodes), "spoil", jobCorrupting, 0)
	},
})
