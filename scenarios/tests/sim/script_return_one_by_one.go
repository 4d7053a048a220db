package sim

import (
	"math/rand/v2"
	"time"
)

// This script kills all agents just after a job was submitted, and starts them one by one. The first ones may not know where its tasks
// were placed, and miss the last ones for long. No task may run twice.
var _ = register(Script{
	Name: "return-one-by-one",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneInstance: true}
		at += 5 * time.Second
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", p.Nodes)
		at += time.Duration(20+rng.IntN(1000)) * time.Millisecond
		pause := (chaosEnds - at) / time.Duration(p.Nodes-1)
		for turn, i := range rng.Perm(p.Nodes) {
			p.add(at, i, "kill", 0)
			p.add(at+time.Second+time.Duration(turn)*pause, i, "boot", 0)
		}
	},
})
