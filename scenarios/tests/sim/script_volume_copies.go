package sim

import (
	"math/rand/v2"
	"time"
)

// This script runs a task whose volume has copies, while nodes fail, drain or are cut off, and the job wants more or fewer copies.
// In the end, the volume may be removed. Then no copy may be left.
var _ = register(Script{
	Name: "volume-copies",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{lost: []float64{0, 0.02}[rng.IntN(2)]}
		p.promises = promises{noCrashes: true, dataStay: true}
		p.Nodes = 3 + rng.IntN(3)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobReplicated, 1)
		if rng.IntN(4) == 0 {
			fewerCopies(p, rng, at)
			return
		}
		for at += 12 * time.Second; at < chaosEnds-15*time.Second; at += 12 * time.Second {
			soon := at + time.Duration(rng.Int64N(int64(5*time.Second)))
			if rng.IntN(2) == 0 {
				p.addOf(soon, "owner", jobReplicated, []string{"kill", "crash", "isolate", "drain"}[rng.IntN(4)], 4*time.Second)
			} else {
				p.add(soon, rng.IntN(p.Nodes), []string{"kill", "crash", "isolate", "drain"}[rng.IntN(4)], 4*time.Second)
			}
			for i := range p.Nodes {
				p.add(soon+5*time.Second, i, []string{"boot", "resume"}[rng.IntN(2)], 0)
			}
			if rng.IntN(2) == 0 {
				p.addWrite(at+time.Duration(rng.Int64N(int64(10*time.Second))), rng.IntN(p.Nodes), "put", jobReplicated, 1)
			}
		}
		if rng.IntN(2) == 0 {
			p.addWrite(at, rng.IntN(p.Nodes), "remove", jobReplicated, 0)
			p.addWrite(at+3*time.Second, rng.IntN(p.Nodes), "removevolumes", jobReplicated, 0)
		}
	},
})
