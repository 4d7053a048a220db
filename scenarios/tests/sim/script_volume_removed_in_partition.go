package sim

import (
	"math/rand/v2"
	"time"
)

// This script divides the cluster. On one side a job finds the volumes of a removed one, on the other side a
// node that has not heard of the job removes them. The job must keep its data.
var _ = register(Script{
	Name: "volume-removed-in-partition",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, dataStay: true}
		p.Nodes = max(p.Nodes, 4)
		alone := 1 + rng.IntN(p.Nodes-2) // how many nodes are on the side without the job
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "vault", 1+rng.IntN(2))
		p.addWrite(at+5*time.Second, rng.IntN(p.Nodes), "remove", "vault", 0)
		p.split(at+8*time.Second, alone, 20*time.Second)
		p.addWrite(at+10*time.Second, alone+rng.IntN(p.Nodes-alone), "submit", "vault", 1+rng.IntN(2))
		p.addWrite(at+12*time.Second+time.Duration(rng.Int64N(int64(8*time.Second))), rng.IntN(alone), "removevolumes", "vault", 0)
		p.addWrite(at+32*time.Second, rng.IntN(p.Nodes), "put", "vault", 1+rng.IntN(2))
	},
})
