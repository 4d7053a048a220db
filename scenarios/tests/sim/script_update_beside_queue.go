package sim

import (
	"math/rand/v2"
	"time"
)

// This script updates a service while a backlog of short batch tasks fills the cluster. The new task needs the places of two
// of them, and must get these before the old task stops.
var _ = register(Script{
	Name: "update-beside-queue",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		quietQueue(p, rng)
		p.checksHealth = true
		p.keepsReady = true
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobMail, 1)
		p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", jobLate, 50*p.Nodes)
		p.addWrite(at+7*time.Second, rng.IntN(p.Nodes), "put", jobMail, 1)
	},
})
