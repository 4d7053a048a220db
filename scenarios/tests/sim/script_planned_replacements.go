package sim

import (
	"math/rand/v2"
	"time"
)

// This script drains two nodes, changes a label and updates services, all within a few seconds. The tasks take a while to
// become healthy, and a coordinator may restart midway. No service may have fewer healthy tasks than its settings allow.
var _ = register(Script{
	Name: "planned-replacements",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, checksHealth: true, keepsReady: true}
		p.Nodes = 6 + rng.IntN(2)
		for host := range p.Nodes {
			p.add(at, host, "zone eu", 0)
		}

		during := func() time.Duration { return at + 12*time.Second + time.Duration(rng.Int64N(int64(4*time.Second))) }
		p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", jobGlobal, 1)
		for _, job := range []string{jobStopFirst, "roll", jobOneZone} {
			p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", job, 4)
			if rng.IntN(3) == 0 {
				p.addWrite(during(), rng.IntN(p.Nodes), "put", job, 4)
			}
		}

		p.add(during(), 0, "drain", 0)
		p.add(during(), 1, "drain", 0)
		p.add(during(), 2, "zone us", 0)
		if rng.IntN(2) == 0 {
			p.addOf(during()+2*time.Second, "coordinator", jobStopFirst, "upgrade", 2*time.Second)
		}
	},
})
