package sim

import (
	"math/rand/v2"
	"time"
)

// This script destroys most of the nodes for good, and then updates a job with data to a version that crashes.
// All that there is of the job is on the nodes that are left, so it must get its earlier version again.
var _ = register(Script{
	Name: "rollback-in-minority",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.Nodes, p.Core = 5, []int{0, 1}
		for i := 2; i < p.Nodes; i++ {
			p.add(at, i, "crash", 0)
		}
		p.addWrite(at+12*time.Second, rng.IntN(2), "submit", "data", 1)
		p.addWrite(at+30*time.Second, rng.IntN(2), "spoil", "data", 0)
	},
})
