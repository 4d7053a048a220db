package sim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This script mixes random writes with random faults, and heals only some hosts. The others stay cut off or half broken.
var _ = register(Script{
	Name:  "random-lasting-faults",
	share: 16,
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Core = rng.Perm(p.Nodes)[:2+rng.IntN(p.Nodes-1)]
		slices.Sort(p.Core)
		p.mix(rng, at, slices.Concat(gentleSteps, faults))
		p.withGlobal()
		p.leaveBroken(rng)
	},
})
