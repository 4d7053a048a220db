package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off the primary of jobFailover, and a user moves the task to a copy while it still runs on the primary.
var _ = register(Script{
	Name: "move-to-copy-while-running",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.Nodes = 3
		for i := 1; i < p.Nodes; i++ {
			p.add(at, i, "drain", 0)
			p.add(at+5*time.Second, i, "resume", 0)
		}
		p.addWrite(at+time.Second, 0, "submit", jobFailover, 2)
		at += 18 * time.Second
		p.add(at, 0, "isolate", 32*time.Second)
		p.addWrite(at+6*time.Second+time.Duration(rng.Int64N(int64(8*time.Second))), 1, "move", jobFailover, 1+rng.IntN(2))
	},
})
