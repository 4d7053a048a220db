package sim

import (
	"math/rand/v2"
	"time"
)

// This script fills the cluster with a job, and removes the job and submits it again while its tasks still
// start, slowly. A start that can no longer be stopped must count as used room.
var _ = register(Script{
	Name: "resubmit-during-start",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3
		p.noise = noise{}
		for i := range p.Nodes {
			p.add(at, i, "slow", 3*time.Second)
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes)
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "remove", "web", 0)
		p.addWrite(at+3*time.Second, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes)
	},
})
