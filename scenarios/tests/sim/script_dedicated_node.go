package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// This script dedicates a node while the others learn of that late, and then crashes the nodes
// that run a service. The dedicated node must accept none of the service's tasks.
var _ = register(Script{
	Name: "dedicated-node",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 4
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		for i := range p.Nodes {
			p.add(at, i, "lag", 3*time.Second)
		}
		p.add(at+100*time.Millisecond, 0, "dedicate", 0)
		p.addWrite(at+time.Duration(rng.IntN(400))*time.Millisecond, rng.IntN(p.Nodes), "submit", "web", 3)
		p.addOf(at+8*time.Second, "owner", "web", "crash", 0)
	},
	steps: map[string]func(*Sim, *host, Step){
		"dedicate": func(s *Sim, h *host, _ Step) { s.label(h, api.PoolLabel, "gpu") },
	},
})
