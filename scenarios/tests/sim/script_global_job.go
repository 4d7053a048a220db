package sim

import (
	"math/rand/v2"
	"strings"
	"time"
)

// This script runs a global job while nodes die, drain, change their zone and join anew. A node that drains must
// soon be empty, and in the end each node that may run the job has one task.
var _ = register(Script{
	Name: "global-job",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3 + rng.IntN(3)
		p.noise, p.promises = noise{}, promises{noCrashes: true, deadline: 15 * time.Second}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobGlobal, 1)
		words := strings.Fields("drain drain resume crash boot boot kill isolate wipe leave")
		for at += 4 * time.Second; at < chaosEnds-20*time.Second; at += 4 * time.Second {
			p.add(at, 1+rng.IntN(p.Nodes-1), words[rng.IntN(len(words))], 6*time.Second)
			p.add(at+time.Second, rng.IntN(p.Nodes), []string{"zone eu", "zone us"}[rng.IntN(2)], 0)
			if rng.IntN(3) == 0 {
				p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "put", jobGlobal, 1)
			}
		}
		if rng.IntN(2) == 0 { // the last host stays away
			for i := range p.Nodes - 1 {
				p.Core = append(p.Core, i)
			}
		}
	},
})
