package sim

import (
	"math/rand/v2"
	"time"
)

// This script moves tasks with volumes from host to host, as users do and by draining, while agents end, hosts
// die and links break. The tasks must find all that they have written.
var _ = register(Script{
	Name: "volume-move-with-faults",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{lost: 0.02}
		p.promises = promises{noCrashes: true, dataStay: true}
		p.Nodes = max(p.Nodes, 3)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "vault", 1+rng.IntN(2))
		if rng.IntN(2) == 0 {
			p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", "annex", 1)
		}
		for range 3 {
			at += 7*time.Second + time.Duration(rng.Int64N(int64(6*time.Second)))
			to := rng.IntN(p.Nodes)
			if rng.IntN(3) > 0 {
				p.addWrite(at, rng.IntN(p.Nodes), "carry", "vault", to)
			} else {
				p.addOf(at, "owner", "vault", "drain", 0)
				for i := range p.Nodes {
					p.add(at+7*time.Second, i, "resume", 0)
				}
			}
			soon := at + time.Duration(rng.Int64N(int64(7*time.Second)))
			switch rng.IntN(6) {
			case 0:
				p.addOf(soon, "owner", "vault", "kill", 0)
				for i := range p.Nodes {
					p.add(soon+2*time.Second, i, "boot", 0)
				}
			case 1:
				p.add(soon, to, "crash", 0)
				p.add(soon+3*time.Second, to, "boot", 0)
			case 2:
				p.add(soon, to, "isolate", 3*time.Second)
			}
		}
	},
})
