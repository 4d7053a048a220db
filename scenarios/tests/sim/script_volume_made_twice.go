package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off a node, or not, and then submits two jobs on two nodes that share a volume which nobody has made yet. In the
// end, all tasks of both must use the volume on the same engine.
var _ = register(Script{
	Name: "volume-made-twice",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		one := rng.IntN(p.Nodes)
		later := time.Duration(rng.Int64N(int64(100 * time.Millisecond)))
		if rng.IntN(2) == 0 {
			p.add(at, one, "isolate", 30*time.Second)
			at += 20 * time.Second
			later += time.Second // if the first copy were the newer one, its tasks would have to leave their other volumes
		}
		p.addWrite(at, one, "submit", "vault", 1+rng.IntN(2))
		p.addWrite(at+later, p.other(rng, one), "submit", "annex", 1+rng.IntN(3))
	},
})
