package sim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This script mixes random writes with random faults of all kinds. Then the whole cluster is healed.
var _ = register(Script{
	Name:  "random-faults",
	share: 32,
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.mix(rng, at, slices.Concat(gentleSteps, faults))
		p.withGlobal()
	},
})
