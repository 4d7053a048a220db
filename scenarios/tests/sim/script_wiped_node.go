package sim

import (
	"math/rand/v2"
	"time"
)

// This script wipes the data directory of a node. The host comes back as a new node, on which the containers of
// the old one still run. They must end when other nodes have their slots. With "freeze" that may only happen
// once the old node was removed from the cluster.
var _ = register(Script{
	Name: "wiped-node",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.noCrashes = noise{}, true
		job := "freeze"
		if rng.IntN(2) == 0 {
			job = "web"
			p.addOf(at-100*time.Millisecond, "others", job, "lag", 4*time.Second)
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", job, p.Nodes)
		p.addOf(at+2*time.Second, "coordinator", job, "wipe", 0)
		for i := range p.Nodes {
			p.add(at+5*time.Second, i, "boot", 0)
		}
	},
})
