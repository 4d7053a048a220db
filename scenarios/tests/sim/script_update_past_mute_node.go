package sim

import (
	"math/rand/v2"
	"time"
)

// This script updates jobs after a node has become reachable only by gossip, for good. That node has no tasks, but may
// coordinate the jobs.
var _ = register(Script{
	Name: "update-past-mute-node",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		const mute = 0

		p.Nodes = 3 + rng.IntN(2)
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		for other := mute + 1; other < p.Nodes; other++ {
			p.Core = append(p.Core, other)
			p.Rest = append(p.Rest, Step{At: chaosEnds, Do: "deaf", Host: mute, Peer: other})
		}

		p.add(at, mute, "drain", 0)
		for _, job := range []string{"web", "api"} {
			p.addWrite(at+5*time.Second, 1, "submit", job, 1)
			p.Rest = append(p.Rest, Step{At: chaosEnds + 5*time.Second, Do: "put", Host: 1, Peer: -1, Job: job, N: 1})
		}
	},
})
