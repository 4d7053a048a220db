package sim

import (
	"math/rand/v2"
	"time"
)

// This script runs tasks that write to their node's disk. Again and again it drains, stops or cuts off the node, and changes the job or
// submits it anew. The tasks must stay where their data is, and only one instance at a time may write.
var _ = register(Script{
	Name: "data-stay-on-node",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.disturb(rng, at, "data")
	},
})
