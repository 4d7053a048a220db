package sim

import (
	"math/rand/v2"
	"time"
)

// This script updates a job to a version that crashes, so that the old instances go on, and makes these unhealthy. Each must soon work
// again.
var _ = register(Script{
	Name: "unhealthy-after-failed-update",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, checksHealth: true, deadline: 20 * time.Second}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobNoRollback, 1+rng.IntN(3))

		// In some runs, the update begins before the first health check.
		updateAt := at + 6*time.Second
		if p.Seed%4 == 2 {
			updateAt = at + 500*time.Millisecond
		}
		p.addWrite(updateAt, rng.IntN(p.Nodes), "spoil", jobNoRollback, 0)

		for i := range p.Nodes {
			p.add(at+12*time.Second, i, "sicken", 0)
		}
		p.addWrite(chaosEnds-time.Second, rng.IntN(p.Nodes), "put", jobNoRollback, 1)
	},
	steps: map[string]func(*Sim, *host, Step){
		"sicken": func(_ *Sim, h *host, _ Step) {
			for _, c := range h.engine.containers {
				h.engine.sick[c.ID] = true
			}
		},
	},
})
