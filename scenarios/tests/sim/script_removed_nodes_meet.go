package sim

import (
	"math/rand/v2"
	"time"
)

// This script stops two nodes, and removes them and two jobs from the cluster. It submits one of the jobs again,
// and starts the two nodes, which meet each other before they meet the rest. What was removed must stay removed,
// and the new job must stay.
var _ = register(Script{
	Name: "removed-nodes-meet",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 5
		p.noise = noise{}
		p.retention = 10 * time.Second
		p.lastWriteWins = true
		hosts := rng.Perm(p.Nodes)
		away, here := hosts[:2], hosts[2:]
		by := here[0]
		for i, job := range []string{"web", "api"} {
			p.addWrite(at, by, "submit", job, 1)
			p.addWrite(at+time.Second, by, "scale", job, 2)
			p.addWrite(at+14*time.Second+time.Duration(i)*100*time.Millisecond, by, "remove", job, 0)
		}
		p.addWrite(at+31*time.Second, by, "submit", "api", 1)
		for _, a := range away {
			p.add(at+4*time.Second, a, []string{"kill", "crash"}[rng.IntN(2)], 0)
			p.Steps = append(p.Steps, Step{At: at + 12*time.Second, Do: "forget", Host: by, Peer: a})
			for _, h := range here {
				p.Steps = append(p.Steps, Step{At: at + 32*time.Second, Do: "cut", Host: a, Peer: h, For: 10 * time.Second})
			}
			p.add(at+33*time.Second, a, "boot", 0)
		}
	},
})
