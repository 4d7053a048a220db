package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off each node once, until shortly after it is declared dead. It returns with duplicates of the other nodes' tasks.
// No node is flapping, so no original task may stop.
var _ = register(Script{
	Name: "outages-in-turn",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 5
		p.addWrite(at, 0, "submit", "web", p.Nodes)
		p.addWrite(at, 0, "submit", jobPublished, p.Nodes)
		at = p.keepOriginalsFrom(at + 8*time.Second)

		for _, host := range rng.Perm(p.Nodes) {
			length := detection + time.Duration(rng.Int64N(int64(4*time.Second)))
			p.interrupt(rng, at, host, length, "isolate")
			p.add(at+length, host, "doubt", 2*time.Second) // gossip revives the node late
			at += length + 35*time.Second
		}
	},
	steps: map[string]func(*Sim, *host, Step){"originals": noteOriginals},
})
