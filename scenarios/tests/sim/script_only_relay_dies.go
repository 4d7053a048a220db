package sim

import (
	"math/rand/v2"
	"time"
)

// This script kills or cuts off the only server, which divides the homes. Each may run the tasks of the others until the server is back,
// but a volume with copies never has two primaries that write.
var _ = register(Script{
	Name: "only-relay-dies",
	write: func(p *Plan, rng *rand.Rand, _ time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		at := p.behindNAT(rng, 1)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", p.Nodes)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobFailover, 1+rng.IntN(2))
		away := failover/2 + time.Duration(rng.Int64N(int64(25*time.Second)))
		p.add(at+8*time.Second, 0, []string{"crash", "kill", "isolate", "pause"}[rng.IntN(4)], away)
		p.add(at+8*time.Second+away, 0, "boot", 0)
	},
})
