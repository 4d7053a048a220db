package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts the power of all hosts while batch tasks run. Even if a task exits with 0 then, it must not
// count as complete.
var _ = register(Script{
	Name: "power-cut-during-batch",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.noCrashes = noise{}, true
		p.addWrite(at, rng.IntN(p.Nodes), "submit", []string{"batchlong", "once"}[rng.IntN(2)], 1+rng.IntN(3))
		p.add(at+time.Second+time.Duration(rng.Int64N(int64(10*time.Second))), 0, "poweroff", 0)
	},
})
