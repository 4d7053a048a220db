package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// This script mixes random writes with nodes that drain and leave, and engines that are slow. Nothing else happens, so no instance may
// stop before the next one runs, and no batch task may run twice.
var _ = register(Script{
	Name:  "random-drains",
	share: 32,
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.retention = gossip.DefaultRetention
		p.promises = promises{batchOnce: true, startFirst: true}
		p.mix(rng, at, gentleSteps)
		p.withGlobal()
	},
})
