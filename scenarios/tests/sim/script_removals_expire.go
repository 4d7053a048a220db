package sim

import (
	"math/rand/v2"
	"time"
)

// This script stops a node for good and removes a job. The agents of the other nodes restart so often that none
// of them has missed the node for long. They must forget the removal all the same, and the job must not come
// back with the node.
var _ = register(Script{
	Name: "removals-expire",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.promises = promises{batchOnce: true, startFirst: true}
		p.noise = noise{}
		p.retention = 5 * time.Second
		p.forget = 12 * time.Second
		p.Nodes = min(p.Nodes, 5)
		away := rng.IntN(p.Nodes)
		by := p.other(rng, away)
		p.addWrite(at, by, "submit", "web", 1+rng.IntN(2))
		p.add(at+3*time.Second, away, "crash", 0)
		p.addWrite(at+4*time.Second, by, "remove", "web", 0)
		for i := range p.Nodes {
			for t := at + 6*time.Second + time.Duration(i)*time.Second; i != away && t < chaosEnds-8*time.Second; t += 10 * time.Second {
				p.add(t, i, "upgrade", 500*time.Millisecond)
			}
		}
		p.addWrite(chaosEnds-time.Second, by, "inventory", "web", 0)
	},
})
