package sim

import (
	"math/rand/v2"
	"time"
)

// This script has all others take the primary of jobFailover for dead, although it works, or divides the cluster into two halves. Or it
// cuts the primary off from one voter for long, and then from the other one, which restarts at that moment and so forgets its grants.
// As long as the primary still writes, no copy may be promoted.
var _ = register(Script{
	Name: "failover-while-alive",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.Nodes = 3 + rng.IntN(2)
		for i := 1; i < p.Nodes; i++ {
			p.add(at, i, "drain", 0)
			p.add(at+5*time.Second, i, "resume", 0)
		}
		p.addWrite(at+time.Second, 0, "submit", jobFailover, 1+rng.IntN(2))
		at += 12 * time.Second
		switch {
		case p.Nodes == 4:
			p.split(at, 2, 32*time.Second)
		case rng.IntN(2) == 0:
			p.add(at, 0, "doubt", 32*time.Second)
		default:
			late := at + failover + time.Duration(rng.Int64N(int64(10*time.Second)))
			p.Steps = append(p.Steps, Step{At: at, Do: "cut", Host: 0, Peer: 1, For: 40 * time.Second},
				Step{At: at, Do: "err", Host: 1, Peer: 0, For: 40 * time.Second},
				Step{At: late, Do: "cut", Host: 0, Peer: 2, For: 12 * time.Second})
			p.add(late, 2, "kill", 0)
			p.add(late+300*time.Millisecond, 2, "boot", 0)
		}
	},
})
