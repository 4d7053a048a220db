package sim

import (
	"math/rand/v2"
	"time"
)

// This script refuses all connections between two of three nodes, as a firewall does. Neither may take the other
// for dead, since the third node reaches both.
var _ = register(Script{
	Name: "firewall-between-two",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3
		p.noise, p.promises = noise{}, promises{noCrashes: true, batchOnce: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "batchlong", 2)
		one := rng.IntN(p.Nodes)
		p.Steps = append(p.Steps, Step{At: at + 5*time.Second, Do: "reset", Host: one, Peer: p.other(rng, one), For: 20 * time.Second})
	},
})
