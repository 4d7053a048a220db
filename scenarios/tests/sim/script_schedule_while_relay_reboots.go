package sim

import (
	"math/rand/v2"
	"time"
)

// This script has the run of a job come due while the only server, through which the homes meet, reboots. Each home then has a
// coordinator of its own. The run must take place, and only once.
var _ = register(Script{
	Name: "schedule-while-relay-reboots",
	write: func(p *Plan, rng *rand.Rand, _ time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, checksClocks: true, batchOnce: true}
		at := p.behindNAT(rng, 1)
		for i := range p.Nodes {
			p.add(0, i, "ahead", 0)
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobScheduled, 1+rng.IntN(2))
		p.add(firstRun-ahead-time.Duration(1+rng.IntN(20))*time.Second, 0, "reboot", time.Duration(10+rng.IntN(25))*time.Second)
	},
	steps: map[string]func(*Sim, *host, Step){
		"ahead": func(_ *Sim, h *host, _ Step) { h.skew = ahead },
	},
})
