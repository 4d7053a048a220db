package sim

import (
	"math/rand/v2"
	"time"
)

// This script has a host sleep while the others do the run of a job. It wakes before its network does. It must neither repeat the run
// nor replace the tasks of a service.
var _ = register(Script{
	Name: "laptop-wakes",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, checksClocks: true, batchOnce: true}
		for i := range p.Nodes {
			p.add(0, i, "ahead", 0)
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobScheduled, 1+rng.IntN(2))
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", p.Nodes)
		laptop := rng.IntN(p.Nodes)
		sleeps := at + time.Duration(2+rng.IntN(10))*time.Second
		wakes := firstRun - ahead + time.Duration(2+rng.IntN(8))*time.Second
		p.add(sleeps, laptop, "pause", wakes-sleeps)
		p.add(sleeps, laptop, "isolate", wakes-sleeps+15*time.Second)
		p.add(wakes+14*time.Second, laptop, "waited", 0)
	},
	steps: map[string]func(*Sim, *host, Step){
		"ahead": func(_ *Sim, h *host, _ Step) { h.skew = ahead },
		"waited": func(s *Sim, h *host, _ Step) {
			for _, c := range h.engine.containers {
				startedAfterSleep := h.clock().Sub(c.StartedAt) < 15*time.Second // a spare may have started before it
				if c.Labels.Job == "web" && c.Labels.Epoch > 1 && startedAfterSleep {
					s.violate("twice", "%s has started %s before it has caught up", h.name, c.Labels.Task())
				}
			}
		},
	},
})
