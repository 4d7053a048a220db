package sim

import (
	"math/rand/v2"
	"time"
)

// This script drains a node with a task that must not run twice. Later it changes another such job, or drains a
// node where tasks of that job may be complete. No task may run twice, or again once it is complete.
var _ = register(Script{
	Name: "drain-batch-task",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, batchOnce: true, deadline: 25 * time.Second}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "batchlong", 1+rng.IntN(2))
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 1)
		p.addOf(at+5*time.Second, "owner", "batchlong", "drain", 0)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "batch", 2)
		if rng.IntN(2) == 0 {
			p.addWrite(at+36*time.Second, rng.IntN(p.Nodes), "put", "batch", 2)
		} else {
			p.add(at+36*time.Second, rng.IntN(p.Nodes), "drain", 0)
		}
	},
})
