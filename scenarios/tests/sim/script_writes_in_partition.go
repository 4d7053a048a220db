package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off a node, and changes a job on both sides, or changes it on one and removes it on the
// other. When the sides meet, all tasks must follow one of the changes, and the majority's removal must win.
var _ = register(Script{
	Name: "writes-in-partition",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.noCrashes = noise{}, true
		alone := rng.IntN(p.Nodes)
		by := p.other(rng, alone)
		p.addWrite(at, by, "submit", "web", 1+rng.IntN(p.Nodes))
		p.add(at+5*time.Second, alone, "isolate", 20*time.Second)
		if rng.IntN(2) == 0 {
			p.addWrite(at+12*time.Second, alone, "put", "web", 2)
			p.addWrite(at+12*time.Second+time.Millisecond, by, "put", "web", 2)
			return
		}
		p.addWrite(at+12*time.Second, by, "remove", "web", 0)
		for i := range 3 {
			p.addWrite(at+time.Duration(12+i)*time.Second, alone, "scale", "web", 1+i)
		}
	},
})
