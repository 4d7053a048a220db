package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts the power of all hosts, which start again within 15 seconds. Their clocks may be off by
// hours, or they were away for longer than removals are kept. No task may move.
var _ = register(Script{
	Name: "power-cut",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise.lost, p.noCrashes = 0, true
		if rng.IntN(2) == 0 {
			p.retention = time.Second
		}
		for i := range p.Nodes {
			p.add(at+11*time.Second, i, "skew", 0) // an agent reads the clock's error when it starts
		}
		for i, name := range drawnNames[:3] {
			p.addWrite(at+time.Duration(i)*time.Second, rng.IntN(p.Nodes), "submit", name, 1+rng.IntN(3))
		}
		p.add(at+11*time.Second, 0, "stay", 0)
		p.add(at+12*time.Second, 0, "poweroff", 0)
	},
})
