package sim

import (
	"math/rand/v2"
	"time"
)

// This script has a task that needs a whole node wait in front of many small ones.
var _ = register(Script{
	Name: "large-task-waits",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		quietQueue(p, rng)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobEarly, 5*p.Nodes)
		p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", jobLarge, 1)
		p.addWrite(at+1500*time.Millisecond, rng.IntN(p.Nodes), "submit", jobLate, 30*p.Nodes)
		p.Steps = append(p.Steps, Step{At: at + 15*time.Second, Do: "reserved", Peer: -1, Job: jobLarge})
	},
	steps: map[string]func(*Sim, *host, Step){"reserved": wantOvertakenRarely},
})
