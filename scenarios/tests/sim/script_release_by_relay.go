package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts one link of a job's coordinator, and then drains a node with a task that must not run twice.
// If the coordinator cannot reach that node, another one must pass on its request to let the task go.
var _ = register(Script{
	Name: "release-by-relay",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3
		p.noise, p.promises = noise{}, promises{noCrashes: true, batchOnce: true, deadline: 25 * time.Second}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "batchlong", 1)
		p.addOf(at+3*time.Second, "coordinator", "batchlong", "cut", time.Minute)
		p.Steps[len(p.Steps)-1].Peer = rng.IntN(p.Nodes)
		p.addOf(at+5*time.Second, "owner", "batchlong", "drain", 0)
	},
})
