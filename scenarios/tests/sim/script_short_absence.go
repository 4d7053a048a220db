package sim

import (
	"math/rand/v2"
	"time"
)

// This script stops an agent for ten seconds. Either the agent announces that it will be back, or the job of its
// tasks asks to wait for the node. No task may move.
var _ = register(Script{
	Name: "short-absence",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.noCrashes = noise{}, true
		job := []string{"web", "patient", "freeze"}[rng.IntN(3)]
		do := "kill"
		if job == "web" {
			do = "upgrade"
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", job, 1+rng.IntN(p.Nodes))
		p.add(at+6*time.Second, 0, "stay", 0)
		p.addOf(at+6*time.Second, "owner", job, do, 10*time.Second)
		for i := range p.Nodes {
			p.add(at+16*time.Second, i, "boot", 0)
		}
	},
})
