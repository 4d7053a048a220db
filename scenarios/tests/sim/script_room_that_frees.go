package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This script has two services wait in a full cluster, and then frees no more room than either could take alone. Each must get some.
var _ = register(Script{
	Name: "room-that-frees",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3 + rng.IntN(2)
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		full := 5 * p.Nodes
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", full)
		for _, job := range []string{"api", "roll"} {
			p.addWrite(at+5*time.Second, rng.IntN(p.Nodes), "submit", job, 4)
			p.Steps = append(p.Steps, Step{At: chaosEnds - 2*time.Second, Do: "hasroom", Peer: -1, Job: job})
		}
		p.addWrite(at+15*time.Second, rng.IntN(p.Nodes), "scale", "web", full-2-rng.IntN(3))
		p.addWrite(chaosEnds-time.Second, rng.IntN(p.Nodes), "scale", "web", 1)
	},
	steps: map[string]func(*Sim, *host, Step){
		"hasroom": func(s *Sim, _ *host, st Step) {
			if !s.runsAny(func(l runtime.Labels) bool { return l.Job == st.Job }) {
				s.violate("starved", "%s has no task, although room for each service has become free", st.Job)
			}
		},
	},
})

// runsAny reports whether some host runs a container with such labels.
func (s *Sim) runsAny(such func(runtime.Labels) bool) bool {
	matches := func(c *runtime.Container) bool { return c.State == runtime.Running && such(c.Labels) }
	return slices.ContainsFunc(s.hosts, func(h *host) bool { return slices.ContainsFunc(h.engine.containers, matches) })
}
