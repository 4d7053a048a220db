package sim

import (
	"math/rand/v2"
	"time"
)

// This script delays many answers for longer than nodes wait for them. A node that accepts an award can send
// nothing for a moment, but not for so long that others take it for dead. No batch task may run twice.
var _ = register(Script{
	Name: "late-answers",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{late: 0.3, delay: 3 * time.Second}, promises{noCrashes: true, batchOnce: true}
		p.add(at-10*time.Millisecond, 0, "cutacceptor", 3*time.Second)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", []string{"web", "batchlong"}[rng.IntN(2)], 1+rng.IntN(p.Nodes))
	},
})
