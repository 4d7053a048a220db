package sim

import (
	"math/rand/v2"
	"time"
)

// This script updates a job that does not roll back while no node can start anything, so that the old instance still serves, and then
// crashes a host. If the old instance ends with it, its node must record that.
var _ = register(Script{
	Name: "old-copy-crashes",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.promises = promises{batchOnce: true, startFirst: true}
		p.noise = noise{}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobNoRollback, 1)
		for i := range p.Nodes {
			p.add(at+5*time.Second, i, "fail", time.Minute)
		}
		p.addWrite(at+6*time.Second, rng.IntN(p.Nodes), "put", jobNoRollback, 1)
		host := rng.IntN(p.Nodes)
		p.add(at+12*time.Second, host, "crash", 0)
		p.add(at+14*time.Second, host, "boot", 0)
	},
})
