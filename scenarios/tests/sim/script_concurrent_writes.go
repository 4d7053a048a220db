package sim

import (
	"math/rand/v2"
	"time"
)

// This script has two nodes change a job at the same moment. No more slots may move at once than the job allows.
// Of three nodes, each has to store a write, so only one of the two may be acknowledged. If there are more, both
// can be, and then the greater one must win everywhere.
var _ = register(Script{
	Name: "concurrent-writes",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		if p.Nodes > 5 {
			p.Nodes = 3
		}
		p.noise, p.promises = noise{}, promises{noCrashes: true, serialized: true}
		one := rng.IntN(p.Nodes)
		p.addWrite(at, one, "submit", "web", 6)
		for i := range 3 {
			t := at + time.Duration(6+10*i)*time.Second
			p.addWrite(t, one, "put", "web", 6)
			p.addWrite(t+time.Duration(rng.Int64N(int64(4*time.Millisecond))), p.other(rng, one), "put", "web", 6)
		}
	},
})
