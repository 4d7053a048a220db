package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This script cuts off one node three times, until it is dead. Afterwards, the node must no
// longer run its original stateless task.
var _ = register(Script{
	Name: "flapping-node",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.Nodes = 3 + rng.IntN(3)
		flapping := rng.IntN(p.Nodes)
		p.addWrite(at, 0, "submit", "web", p.Nodes)
		for flap := range 3 {
			p.add(at+time.Duration(3+16*flap)*time.Second, flapping, "isolate", 11*time.Second)
		}

		// With odd seeds, the replacements get spares of their own, so they need not be good in time.
		if p.Seed%2 == 0 {
			p.add(chaosEnds+20*time.Second, flapping, "yielded", 0)
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"yielded": func(s *Sim, h *host, _ Step) {
			for _, c := range h.engine.containers {
				if c.State == runtime.Running && c.Labels.Epoch == 1 {
					s.violate("flapping", "%s has taken %s back after its third outage", h.name, c.Labels.Task())
				}
			}
		},
	},
})
