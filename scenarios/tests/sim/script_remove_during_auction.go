package sim

import (
	"math/rand/v2"
	"time"
)

// This script submits jobs, and stops, removes or scales them to 0 while their slots are awarded. No node may
// accept a slot that it knows to be unwanted.
var _ = register(Script{
	Name: "remove-during-auction",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{late: 0.3, delay: 300 * time.Millisecond}
		for _, name := range drawnNames {
			do := []string{"stop", "remove", "scale"}[rng.IntN(3)]
			p.addWrite(at, rng.IntN(p.Nodes), "submit", name, 2)
			p.addWrite(at+20*time.Millisecond+time.Duration(rng.Int64N(int64(60*time.Millisecond))), rng.IntN(p.Nodes), do, name, 0)
			at += 3 * time.Second
		}
	},
})
