package sim

import (
	"math/rand/v2"
	"time"
)

// This script submits a job while all machines, some of them, or only the coordinator's are slow. One node must
// accept each slot, and start it once.
var _ = register(Script{
	Name: "slow-machines",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneAttempt: true}
		span := func() time.Duration { return 25*time.Second + time.Duration(rng.Int64N(int64(15*time.Second))) }
		if rng.IntN(4) == 0 {
			p.deadline = 12 * time.Second
			p.addOf(at-time.Second, "coordinator", "web", "load", span())
			p.Steps[0].N = int((detection - longestRun).Milliseconds())
			p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 1+rng.IntN(p.Nodes))
			return
		}
		slow, most := p.Nodes, longestStall
		if rng.IntN(2) == 0 { // after longer pauses, nodes that are not slow would take them for dead
			slow, most = 1+rng.IntN(p.Nodes-1), detection-longestRun
		}
		late := drawLate(rng, most)
		for _, i := range rng.Perm(p.Nodes)[:slow] {
			p.Steps = append(p.Steps, Step{At: at - time.Second, Do: "load", Host: i, Peer: -1, N: late, For: span()})
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", p.Nodes+rng.IntN(3*p.Nodes))
	},
})
