package sim

import (
	"math/rand/v2"
	"time"
)

// This script pauses a node twice, and then cuts it off. That is its first outage, so it is not flapping, and keeps its tasks.
var _ = register(Script{
	Name: "outage-after-pauses",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3 + rng.IntN(3)
		p.addWrite(at, 0, "submit", "web", p.Nodes)
		at = p.keepOriginalsFrom(at + 8*time.Second)

		host := rng.IntN(p.Nodes)
		length := 3*time.Second + time.Duration(rng.Int64N(int64(8*time.Second)))
		p.interrupt(rng, at, host, length, "pause", "isolate")
		p.interrupt(rng, at+20*time.Second, host, length, "pause", "isolate")
		p.interrupt(rng, at+55*time.Second, host, 14*time.Second, "isolate")
	},
	steps: map[string]func(*Sim, *host, Step){"originals": noteOriginals},
})
