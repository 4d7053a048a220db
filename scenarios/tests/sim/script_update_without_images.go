package sim

import (
	"math/rand/v2"
	"time"
)

// This script fills the cluster with a job, and changes the job while no node can fetch images. No old instance may stop before the new
// image is there.
var _ = register(Script{
	Name: "update-without-images",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3
		p.noise, p.promises = noise{}, promises{noCrashes: true, fetchFirst: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes)
		for i := range p.Nodes {
			p.add(at+7*time.Second, i, "barren", 20*time.Second)
		}
		p.addWrite(at+8*time.Second, rng.IntN(p.Nodes), "put", "web", 5*p.Nodes)
	},
})
