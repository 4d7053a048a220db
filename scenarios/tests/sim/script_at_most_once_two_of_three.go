package sim

import (
	"math/rand/v2"
	"time"
)

// This script submits a job whose tasks run at most once while one of three nodes is off, which then returns. Meanwhile the awarder
// crashes and is removed. The one note that is left must keep its successor from starting a task again.
var _ = register(Script{
	Name: "at-most-once-two-of-three",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.Nodes = noise{}, 3
		order := rng.Perm(p.Nodes)
		awarder, witness, off := order[0], order[1], order[2]
		p.add(at, off, "crash", 0)
		at += 15 * time.Second
		p.addWrite(at, awarder, "submit", "once", 2)
		p.add(at+time.Duration(rng.Int64N(int64(time.Second))), awarder, "crash", 0)
		p.add(at+time.Duration(2+rng.IntN(10))*time.Second, witness, "isolate", 25*time.Second)
		p.add(at+5*time.Second, off, "boot", 0)
		p.Steps = append(p.Steps, Step{At: at + 25*time.Second, Do: "forget", Host: off, Peer: awarder})
	},
})
