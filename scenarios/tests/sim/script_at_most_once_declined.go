package sim

import (
	"math/rand/v2"
	"time"
)

// This script has two nodes award all the room of the cluster at once, so that nodes decline many awards. A node
// must not start a task whose award it has not accepted.
var _ = register(Script{
	Name: "at-most-once-declined",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3
		p.noise = noise{}
		order := rng.Perm(p.Nodes)
		p.addWrite(at, order[0], "submit", "once", 5*p.Nodes)
		p.addWrite(at, order[1], "submit", "batch", 5*p.Nodes)
	},
})
