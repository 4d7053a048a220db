package sim

import (
	"math/rand/v2"
	"time"
)

// This script fills the cluster with one job. Then it changes the job, so that old instances have to stop before new ones start, or it
// submits another job, which must start soon after the first one shrinks.
var _ = register(Script{
	Name: "full-cluster",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3
		p.noise, p.promises = noise{}, promises{noCrashes: true, deadline: 8 * time.Second}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes)
		if rng.IntN(2) == 0 {
			p.addWrite(at+8*time.Second, rng.IntN(p.Nodes), "put", "web", 5*p.Nodes)
			return
		}
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "api", 1)
		p.addWrite(at+30*time.Second, rng.IntN(p.Nodes), "scale", "web", p.Nodes)
	},
})
