package sim

import (
	"math/rand/v2"
	"time"
)

// This script submits a job whose tasks run at most once, and breaks the nodes that award, accept or start the
// tasks, or the links between them. No task may run a second time.
var _ = register(Script{
	Name: "at-most-once",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{lost: 0.05, twice: 0.1, late: 0.2, delay: 500 * time.Millisecond}
		awarder := rng.IntN(p.Nodes)
		soon := func() time.Duration { return at + time.Duration(rng.Int64N(int64(400*time.Millisecond))) }
		for range 1 + rng.IntN(2) {
			switch rng.IntN(6) {
			case 0:
				p.add(at-time.Millisecond, 0, []string{"killacceptor", "cutacceptor", "crashstarter"}[rng.IntN(3)], 15*time.Second)
			case 1:
				p.add(soon(), awarder, []string{"kill", "crash", "wipe"}[rng.IntN(3)], 0)
				p.add(at+time.Duration(rng.Int64N(int64(20*time.Second))), awarder, "boot", 0)
			case 2: // the node is cut off, and removed from the cluster
				p.add(soon(), awarder, "isolate", 30*time.Second)
				p.Steps = append(p.Steps, Step{At: at + 15*time.Second, Do: "forget", Host: p.other(rng, awarder), Peer: awarder})
			case 3:
				p.addOf(soon(), "owner", "once", []string{"kill", "crash", "isolate"}[rng.IntN(3)], 20*time.Second)
			case 4:
				p.split(soon(), 1+rng.IntN(p.Nodes-1), 25*time.Second)
			case 5:
				p.add(soon(), awarder, "doubt", 10*time.Second)
			}
		}
		p.addWrite(at, awarder, "submit", "once", 1+rng.IntN(3))
	},
})
