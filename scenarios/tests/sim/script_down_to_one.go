package sim

import (
	"math/rand/v2"
	"time"
)

// This script ends all hosts but the first: at once if their deaths leave evidence, and otherwise one after another. The last host
// must run the workers.
var _ = register(Script{
	Name: "down-to-one",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.Core = []int{0}
		workers := []string{"web", "api", "roll"}
		for _, job := range workers {
			p.addWrite(at, rng.IntN(p.Nodes), "submit", job, 1)
		}

		at += 8 * time.Second
		oneByOne := rng.IntN(2) == 0
		for i := 1; i < p.Nodes; i++ {
			if oneByOne {
				at += detection + 3*time.Second
				p.add(at, i, "vanish", 0)
			} else {
				p.add(at, i, []string{"crash", "kill", "pause", "unplug"}[rng.IntN(4)], time.Hour)
			}
		}

		at += 15 * time.Second
		for _, job := range workers {
			p.addWrite(at, 0, "expect", job, 1)
		}
		p.overtime = at
	},
	steps: map[string]func(*Sim, *host, Step){
		"vanish": func(s *Sim, h *host, _ Step) { s.vanish(h) },
		"unplug": func(s *Sim, h *host, _ Step) { s.unplug(h) },
		"expect": func(s *Sim, h *host, st Step) {
			for _, c := range h.engine.containers {
				if c.Labels.Job == st.Job && h.runs(c) {
					return
				}
			}
			s.violate("unserved", "the last host does not run %s", st.Job)
		},
	},
})
