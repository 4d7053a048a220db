package sim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This script makes machines slow for a while, in addition to a mix of faults.
var _ = register(Script{
	Name: "slow-machines-with-faults",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.promises = promises{}
		for i := range p.Nodes {
			if rng.IntN(2) == 0 {
				p.Steps = append(p.Steps, p.fault(rng, at+time.Duration(rng.Int64N(int64(20*time.Second))), "load"))
				p.Steps[len(p.Steps)-1].Host = i
			}
		}
		p.mix(rng, at, slices.Concat(gentleSteps, faults, []string{"load", "load", "load"}))
	},
})
