package sim

import (
	"math/rand/v2"
	"time"
)

// This script has a host leave the cluster while volumes are on their way to it. They must not leave the cluster
// with it.
var _ = register(Script{
	Name: "leave-during-volume-move",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, dataStay: true}
		p.Nodes = 4
		to := rng.IntN(p.Nodes)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "vault", 1)
		p.addWrite(at+8*time.Second, rng.IntN(p.Nodes), "carry", "vault", to)
		at += 8*time.Second + time.Duration(rng.Int64N(int64(5*time.Second)))
		p.add(at, to, "leave", 0)
		if rng.IntN(2) == 0 { // the last difference comes when the host has nearly left
			p.addOf(at-200*time.Millisecond, "owner", "vault", "down",
				4500*time.Millisecond+time.Duration(rng.Int64N(int64(1500*time.Millisecond))))
		}
	},
})
