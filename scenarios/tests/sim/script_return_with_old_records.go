package sim

import (
	"math/rand/v2"
	"time"
)

// This script crashes the host that runs a job, and separates the two nodes that can replace its tasks. So both do, and neither has the
// older instances. Then it crashes the second one's host. When that is back, its old records say that it runs tasks which it has lost.
// The first node must not stop its own instances because of them.
var _ = register(Script{
	Name: "return-with-old-records",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, startFirst: true}
		for i := range p.Nodes {
			if i != 2 {
				p.add(at, i, "drain", 0)
			}
		}
		p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", "web", 2+rng.IntN(2))
		p.add(at+4*time.Second, 0, "resume", 0)
		p.add(at+4*time.Second, 1, "resume", 0)
		p.add(at+5*time.Second, 0, "isolate", 20*time.Second)
		p.add(at+5*time.Second, 2, "crash", 0)
		p.add(at+15*time.Second, 1, "crash", 0)
		p.add(at+23*time.Second+time.Duration(rng.Int64N(int64(4*time.Second))), 1, "boot", 0)
	},
})
