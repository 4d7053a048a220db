package sim

import (
	"math/rand/v2"
	"time"
)

// In this script, gossip reports a node dead for a few seconds while its records still arrive, as when a short partition heals. The
// node's tasks must stay.
var _ = register(Script{
	Name: "late-gossip",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.addWrite(at, 0, "submit", "web", p.Nodes)
		for i := range p.Nodes {
			p.add(at+10*time.Second, i, "keeporiginals", 0)
		}

		length := time.Duration(1000+rng.IntN(3000)) * time.Millisecond
		p.add(at+11*time.Second, rng.IntN(p.Nodes), "doubt", length)
	},
	steps: map[string]func(*Sim, *host, Step){"keeporiginals": keepOriginals},
})
