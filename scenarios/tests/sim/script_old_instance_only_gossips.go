package sim

import (
	"math/rand/v2"
	"time"
)

// This script lets the move of a task fail, so that the slot should return to its old instance. By
// then only gossip reaches the node of that instance, and another node has to take the slot.
var _ = register(Script{
	Name: "old-instance-only-gossips",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		const old = 0
		const move = chaosEnds - 3*time.Second

		p.Nodes = 3 + rng.IntN(2)
		p.noise = noise{}
		p.promises = promises{noCrashes: true}

		// The other nodes are drained when the task is placed, and cannot start it when it moves.
		for other := old + 1; other < p.Nodes; other++ {
			p.add(at, other, "drain", 0)
			p.add(at+10*time.Second, other, "resume", 0)
			p.add(move-time.Second, other, "fail", 4*time.Second)
			p.Core = append(p.Core, other)
			p.Rest = append(p.Rest, Step{At: chaosEnds, Do: "deaf", Host: old, Peer: other})
		}
		p.addWrite(at+5*time.Second, old, "submit", "web", 1)

		p.add(move, old, "drain", 0)
		p.add(move+time.Second, old, "resume", 0)
		p.add(move+1100*time.Millisecond, old, "mute", 2*time.Second)
	},
})
