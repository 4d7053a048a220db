package sim

import (
	"math/rand/v2"
	"time"
)

// This script changes a job whose tasks stop before the next ones start, or drains one of its nodes. Only one
// task may be missing at a time.
var _ = register(Script{
	Name: "stop-first-update",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneUnavailable: true}
		n := 3 + rng.IntN(p.Nodes)

		// An update replaces tasks in place unless they are stacked, so half of the runs begin with all of them on one node.
		if rng.IntN(2) == 0 {
			for node := 1; node < p.Nodes; node++ {
				p.add(at, node, "drain", 0)
			}
			p.addWrite(at+2*time.Second, 0, "submit", jobStopFirst, 4)
			for node := 1; node < p.Nodes; node++ {
				p.add(at+6*time.Second, node, "resume", 0)
			}
			p.addWrite(at+10*time.Second, rng.IntN(p.Nodes), "put", jobStopFirst, 4)
			return
		}

		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobStopFirst, n)
		if rng.IntN(3) == 0 {
			p.addOf(at+10*time.Second, "owner", jobStopFirst, "drain", 0)
			return
		}
		p.addWrite(at+10*time.Second, rng.IntN(p.Nodes), "put", jobStopFirst, n)
	},
})
