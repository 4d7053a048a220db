package sim

import (
	"math/rand/v2"
	"time"
)

// This script has a project join the queue behind the backlog of another.
var _ = register(Script{
	Name: "two-projects",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		quietQueue(p, rng)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobLate, 30*p.Nodes)
		p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", jobProject, 5)
		p.Steps = append(p.Steps, Step{At: at + 12*time.Second, Do: "shared", Peer: -1, Job: jobProject})
	},
	steps: map[string]func(*Sim, *host, Step){"shared": wantOvertakenRarely},
})
