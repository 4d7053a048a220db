package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off the node that runs a task which may run only once, crashes the node that awarded it, and
// removes both from the cluster. The others must know of the award, and not start the task again.
var _ = register(Script{
	Name: "at-most-once-nodes-removed",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.Nodes = noise{}, max(p.Nodes, 4)
		order := rng.Perm(p.Nodes)
		awarder := order[0]
		only := order[1]
		third := order[2]
		for i := range p.Nodes {
			if i != only {
				p.add(at, i, "drain", 0)
				p.add(at+10*time.Second, i, "resume", 0)
			}
			p.add(at+2*time.Second, i, "lag", 5*time.Second)
		}
		p.add(at+2*time.Second, 0, "cutacceptor", 50*time.Second)
		p.addWrite(at+2*time.Second, awarder, "submit", "once", 1)
		p.add(at+2500*time.Millisecond, awarder, "crash", 0)
		for _, gone := range []int{awarder, only} {
			p.Steps = append(p.Steps, Step{At: at + 20*time.Second, Do: "forget", Host: third, Peer: gone})
		}
	},
})
