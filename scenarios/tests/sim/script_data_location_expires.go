package sim

import (
	"math/rand/v2"
	"time"
)

// This script removes a job with data while a node is away that has its pin. When the others have expired the pin, the node must not
// bring it back.
var _ = register(Script{
	Name: "data-location-expires",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.promises = promises{batchOnce: true, startFirst: true}
		p.noise = noise{}
		p.retention = 3 * time.Second
		p.forget = 1500 * time.Millisecond
		p.Nodes = min(p.Nodes, 6)
		away := rng.IntN(p.Nodes)
		by := p.other(rng, away)
		p.addWrite(at, by, "submit", "data", 1+rng.IntN(2))
		p.add(at+3*time.Second, away, "crash", 0)
		p.addWrite(at+4*time.Second, by, "remove", "data", 0)
		p.addWrite(chaosEnds-time.Second, by, "inventory", "data", 0)
	},
})
