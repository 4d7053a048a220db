package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off a node, so that it starts all tasks itself, and then puts back an earlier copy of its
// disk. The node must learn from the labels of its containers what it runs.
var _ = register(Script{
	Name: "old-disk-with-containers",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		alone := rng.IntN(p.Nodes)
		p.addWrite(at, p.other(rng, alone), "submit", "web", 2)
		p.addWrite(at, p.other(rng, alone), "submit", "api", 2)
		p.add(at+5*time.Second, alone, "copy", 0)
		p.add(at+6*time.Second, alone, "isolate", 30*time.Second)
		p.add(at+20*time.Second, alone, "restore", 0)
		p.add(at+21*time.Second, alone, "boot", 0)
	},
})
