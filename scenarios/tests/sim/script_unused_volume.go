package sim

import (
	"math/rand/v2"
	"time"
)

// This script submits a job with data while only one node takes tasks, and that cannot start them. Then the
// tasks must start on other nodes, since there are no data yet.
var _ = register(Script{
	Name: "unused-volume",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, deadline: 25 * time.Second}
		bad := rng.IntN(p.Nodes)
		p.add(at, bad, "fail", time.Minute)
		for i := range p.Nodes {
			if i != bad {
				p.add(at, i, "drain", 0)
				p.add(at+4*time.Second, i, "resume", 0)
			}
		}
		p.addWrite(at+2*time.Second, p.other(rng, bad), "submit", []string{"vault", "data"}[rng.IntN(2)], 1+rng.IntN(2))
		if rng.IntN(2) == 0 {
			p.add(at+3*time.Second, bad, "upgrade", time.Second)
		}
	},
})
