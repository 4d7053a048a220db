package sim

import (
	"math/rand/v2"
	"time"
)

// This script drains all nodes, so that tasks that run at most once have to wait, divides the cluster, and resumes the nodes. Each side
// has enough disks to note an award. Only the job's awarder, the node that took the submission, may award the tasks.
var _ = register(Script{
	Name: "at-most-once-in-partition",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.Nodes = noise{}, 6+rng.IntN(4)
		for i := range p.Nodes {
			p.add(at, i, "drain", 0)
			p.add(at+5*time.Second, i, "resume", 0)
		}
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "once", 1+rng.IntN(3))
		p.split(at+4*time.Second, 3+rng.IntN(p.Nodes-5), 25*time.Second)
	},
})
