package sim

import (
	"math/rand/v2"
	"time"
)

// This script makes every start of a task fail for a while. The nodes must wait longer after each failure, and
// start the tasks in the end.
var _ = register(Script{
	Name: "all-starts-fail",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		for i := range p.Nodes {
			p.add(at, i, "fail", 45*time.Second)
		}
		p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", "web", 1)
		p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", "batch", 1)
	},
})
