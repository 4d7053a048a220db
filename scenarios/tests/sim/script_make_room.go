package sim

import (
	"math/rand/v2"
	"time"
)

// This script spreads small services over all nodes, and submits a task that needs a whole node. While tasks move for it, a service
// arrives that would never leave that node again.
var _ = register(Script{
	Name: "make-room",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, startFirst: true}
		p.Nodes = 3 + rng.IntN(2)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", p.Nodes-1)
		p.addWrite(at+3*time.Second, rng.IntN(p.Nodes), "submit", "api", p.Nodes-1)
		p.addWrite(at+10*time.Second, rng.IntN(p.Nodes), "submit", jobLarge, 1)

		// With odd seeds, nodes are falsely silent, which delays the moves.
		if p.Seed%2 == 0 {
			p.addWrite(at+time.Duration(12+rng.IntN(4))*time.Second, rng.IntN(p.Nodes), "submit", "patient", p.Nodes)
			p.addWrite(at+45*time.Second, 0, "gotroom", jobLarge, 0)
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"gotroom": func(s *Sim, _ *host, st Step) {
			if s.startsOf[st.Job] == 0 {
				s.violate("starved", "%s has not started, although moves can free a node", st.Job)
			}
		},
	},
})
