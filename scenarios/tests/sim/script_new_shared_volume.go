package sim

import (
	"math/rand/v2"
	"time"
)

// This script submits a job whose tasks share a volume that nobody has made yet. One node must make it, and no
// other one may try.
var _ = register(Script{
	Name: "new-shared-volume",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneAttempt: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "vault", 2+rng.IntN(2))
	},
})
