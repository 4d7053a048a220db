package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off a node. Meanwhile a slot of a job with "freeze" moves from a draining node to another
// one, whose agent then dies. When the first node is back, it must not award the slot because of its old
// records.
var _ = register(Script{
	Name: "freeze-with-old-records",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "freeze", 1+rng.IntN(3))
		p.add(at+5*time.Second, rng.IntN(p.Nodes), "isolate", 20*time.Second+time.Duration(rng.Int64N(int64(10*time.Second))))
		p.addOf(at+8*time.Second, "owner", "freeze", "drain", 0)
		p.addOf(at+15*time.Second, "owner", "freeze", "kill", 0)
	},
})
