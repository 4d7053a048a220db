package sim

import (
	"math/rand/v2"
	"time"
)

// This script migrates the volume of jobFailover, and cuts its new primary off at about the time when the task starts there. Then a user
// moves the task to a copy on the third host.
var _ = register(Script{
	Name: "cut-off-after-move",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.Nodes = 3
		for i := 1; i < p.Nodes; i++ {
			p.add(at, i, "drain", 0)
			p.add(at+5*time.Second, i, "resume", 0)
		}
		p.addWrite(at+time.Second, 0, "submit", jobFailover, 2)
		at += 12 * time.Second
		p.addWrite(at, 0, "carry", jobFailover, 1)
		at += 4*time.Second + time.Duration(rng.Int64N(int64(6*time.Second)))
		p.add(at, 1, "isolate", 30*time.Second)
		p.addWrite(at+10*time.Second, 2, "move", jobFailover, 2)
	},
})
