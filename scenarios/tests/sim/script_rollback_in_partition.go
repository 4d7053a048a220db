package sim

import (
	"math/rand/v2"
	"time"
)

// This script updates a job to a version that crashes, and cuts off a node that knows of it. The majority rolls the job back, and a user
// updates it at that node, so that both sides have written equally often. What the user has written must win.
var _ = register(Script{
	Name: "rollback-in-partition",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, userWins: true}
		alone := rng.IntN(p.Nodes)
		p.addWrite(at, p.other(rng, alone), "submit", "web", 1)
		p.addWrite(at+6*time.Second, p.other(rng, alone), "spoil", "web", 0)
		p.add(at+6500*time.Millisecond, alone, "isolate", 40*time.Second)
		p.addWrite(at+18*time.Second, alone, "put", "web", 1)
	},
})
