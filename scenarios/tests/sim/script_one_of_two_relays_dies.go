package sim

import (
	"math/rand/v2"
	"time"
)

// This script kills or cuts off one of two servers, which has no tasks. The homes that met through it go on through the other one. No task
// may move or run twice.
var _ = register(Script{
	Name: "one-of-two-relays-dies",
	write: func(p *Plan, rng *rand.Rand, _ time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneInstance: true}
		at := p.behindNAT(rng, 2)
		dies := rng.IntN(2)
		p.add(at, dies, "drain", 0)
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", []string{"web", jobPublished}[rng.IntN(2)], p.Nodes)
		p.add(at+8*time.Second, 0, "stay", 0)
		p.add(at+8*time.Second, dies, []string{"crash", "isolate"}[rng.IntN(2)], 30*time.Second)
	},
})
