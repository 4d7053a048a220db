package sim

import (
	"math/rand/v2"
	"time"
)

// This script drains all nodes but one. Once that one has accepted an award, it can send nothing, and the others
// are resumed. The next award must have a higher epoch than the one without an answer.
var _ = register(Script{
	Name: "unanswered-award",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		only := rng.IntN(p.Nodes)
		for i := range p.Nodes {
			if i != only {
				p.add(at, i, "drain", 0)
				p.add(at+4*time.Second+time.Duration(rng.Int64N(int64(2*time.Second))), i, "resume", 0)
			}
		}
		p.add(at+1900*time.Millisecond, 0, "cutacceptor", 12*time.Second)
		p.addWrite(at+2*time.Second, p.other(rng, only), "submit", drawnNames[rng.IntN(len(drawnNames))], 1)
	},
})
