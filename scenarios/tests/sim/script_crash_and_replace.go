package sim

import (
	"math/rand/v2"
	"time"
)

// This script crashes the host of a task, which other nodes must replace within seconds. The host starts again
// without a network at first. It must not start the task again because of its old records.
var _ = register(Script{
	Name: "crash-and-replace",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, batchOnce: true, deadline: 3 * time.Second}
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "web", 1+rng.IntN(p.Nodes))
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "batchlong", 1+rng.IntN(2))
		p.addOf(at+8*time.Second, "owner", []string{"web", "batchlong"}[rng.IntN(2)], "outage", 8*time.Second)
	},
})
