package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off the primary of jobFailover together with hosts that are new to the cluster. They are the majority of hosts, but
// the others, which do not know of the new ones, promote a copy. There must never be two writers.
var _ = register(Script{
	Name: "failover-with-new-members",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.Nodes = 7
		for i := 1; i <= 3; i++ {
			p.add(at, i, "wipe", 0)
		}
		for i := 4; i < p.Nodes; i++ {
			p.add(at, i, "drain", 0)
			p.add(at+5*time.Second, i, "resume", 0)
		}
		p.add(at+6*time.Second, 0, "bury", 0)
		p.addWrite(at+2*time.Second, 0, "submit", jobFailover, 2)
		p.split(at+14*time.Second, 4, 30*time.Second)
		for i := 1; i <= 3; i++ {
			p.add(at+14*time.Second+time.Duration(rng.Int64N(int64(10*time.Second))), i, "boot", 0)
		}
	},
})
