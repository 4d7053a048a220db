package sim

import (
	"math/rand/v2"
	"time"
)

// This script makes all other nodes take a job's coordinator for dead, and submits the job. Then the coordinator
// and another node both award its slots, while records come late. No slot may run twice.
var _ = register(Script{
	Name: "two-coordinators",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneInstance: true}
		p.addOf(at-time.Millisecond, "coordinator", "freeze", "doubt", 3*time.Second)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "freeze", 1+rng.IntN(3))
		heard := at + time.Duration(rng.Int64N(int64(60*time.Millisecond)))
		for i := range p.Nodes {
			p.add(heard, i, "lag", 4*time.Second)
		}
	},
})
