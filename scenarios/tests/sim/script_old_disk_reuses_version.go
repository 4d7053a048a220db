package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off a node and puts back an earlier copy of its disk. So the node does not know what it runs,
// and uses a version number of a job a second time. It must not stop its tasks, and the two versions must not be
// taken for the same.
var _ = register(Script{
	Name: "old-disk-reuses-version",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, startFirst: true}
		back := rng.IntN(p.Nodes)
		p.addWrite(at, back, "submit", "web", 1)
		p.add(at+3*time.Second, back, "copy", 0)
		p.add(at+3100*time.Millisecond, back, "isolate", 20*time.Millisecond) // so that both writes have the same precedence
		p.addWrite(at+3119*time.Millisecond, back, "scale", "web", 2)
		p.addWrite(at+4*time.Second, p.other(rng, back), "submit", "freeze", p.Nodes)
		p.add(at+8*time.Second, back, "isolate", 30*time.Second)
		p.add(at+9*time.Second, back, "restore", 0)
		p.add(at+10*time.Second, back, "boot", 0)
		p.addWrite(at+30*time.Second, back, "scale", "web", 3)
	},
})
