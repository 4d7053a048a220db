package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This script cuts off some nodes in turn for too short a time to be declared dead. Whatever the detector of silence says, no original
// task may stop, and tasks with data get no spare.
var _ = register(Script{
	Name: "short-stalls",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.addWrite(at, 0, "submit", "web", p.Nodes)
		p.addWrite(at, 0, "submit", jobAnonymous, 2)
		p.addWrite(at, 0, "submit", "freeze", 2)
		for i := range p.Nodes {
			p.add(at+10*time.Second, i, "keeporiginals", 0)
		}
		for turn, i := range rng.Perm(p.Nodes)[:min(p.Nodes, 4)] {
			p.add(at+time.Duration(11+6*turn)*time.Second, i, "isolate", 1700*time.Millisecond)
		}
	},
	steps: map[string]func(*Sim, *host, Step){"keeporiginals": keepOriginals},
})

// keepOriginals tells the oracle that no node may stop the first attempts that run on h now.
func keepOriginals(s *Sim, h *host, _ Step) {
	for _, c := range h.engine.containers {
		s.keeps[c.ID] = c.State == runtime.Running && c.Labels.Epoch == 1
	}
}
