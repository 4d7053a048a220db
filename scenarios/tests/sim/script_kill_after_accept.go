package sim

import (
	"math/rand/v2"
	"time"
)

// This script kills agents right after they have accepted an award. They must still know of the award when they
// start again.
var _ = register(Script{
	Name: "kill-after-accept",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		for range 3 {
			p.add(at-50*time.Millisecond, 0, "killacceptor", 0)
			p.Steps = append(p.Steps, p.write(rng, at, "submit"))
			at += 4 * time.Second
		}
	},
})
