package sim

import (
	"math/rand/v2"
	"time"
)

// This script removes a stopped node and a job from the cluster. When the removals are forgotten, the node
// starts again, cut off at first, and scales the job while it meets the others. The job must stay removed.
var _ = register(Script{
	Name: "removed-node-writes",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.retention, p.noise = 10*time.Second, noise{late: 0.5, delay: 2 * time.Second}
		away := rng.IntN(p.Nodes)
		by := p.other(rng, away)
		p.addWrite(at, by, "submit", "web", 1)
		p.add(at+4*time.Second, away, "crash", 0)
		p.addWrite(at+6*time.Second, by, "remove", "web", 0)
		p.Steps = append(p.Steps, Step{At: at + 20*time.Second, Do: "forget", Host: by, Peer: away})
		p.add(at+24*time.Second, away, "isolate", 14*time.Second)
		p.add(at+25*time.Second, away, "boot", 0)
		for i := range 20 {
			p.addWrite(at+37*time.Second+time.Duration(i)*200*time.Millisecond, away, "scale", "web", 1+i)
		}
	},
})
