package sim

import (
	"math/rand/v2"
	"time"
)

// This script runs tasks with health checks, and makes a host on which tasks do not work for long. They must
// soon work on another host.
var _ = register(Script{
	Name: "unhealthy-node",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, checksHealth: true, deadline: 45 * time.Second}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 1+rng.IntN(3))
		p.addOf(at+5*time.Second, "owner", "web", "ail", time.Minute)
	},
})
