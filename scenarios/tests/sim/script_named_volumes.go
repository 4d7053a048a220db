package sim

import (
	"math/rand/v2"
	"time"
)

// This script runs tasks with named volumes. Again and again it drains, stops or cuts off the node that has
// them, and changes the job or submits it anew. In the end, an engine may lose its volumes. The tasks must
// always find their data, and wait if they are lost.
var _ = register(Script{
	Name: "named-volumes",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		at = p.disturb(rng, at, "vault")
		if rng.IntN(2) == 0 {
			p.addOf(at, "owner", "vault", "loseengine", 0)
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"loseengine": func(s *Sim, h *host, _ Step) {
			h.crash()
			clear(h.engine.volumes)
			s.after(s.upTo(5*time.Second), h.boot)
		},
	},
})
