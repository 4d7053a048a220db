package sim

import (
	"math/rand/v2"
	"time"
)

// This script lets only gossip through to and from the coordinator of a job, and then submits the job. Other nodes must step in.
var _ = register(Script{
	Name: "coordinator-only-gossips",
	write: func(p *Plan, _ *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, deadline: 30 * time.Second}
		p.addWrite(at, 0, "submit", "web", 2)
		p.addOf(at+4*time.Second, "coordinator", "api", "mute", time.Minute)
		p.addOf(at+7*time.Second, "other", "api", "submit", 0)
	},
})
