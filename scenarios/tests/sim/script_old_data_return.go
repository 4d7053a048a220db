package sim

import (
	"math/rand/v2"
	"time"
)

// This script moves a task to another node, loses that node, and starts the task without the data, while the
// first node is away too. When that is back, it is the only one that takes tasks. The task must not find the old
// data.
var _ = register(Script{
	Name: "old-data-return",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, dataStay: true}
		p.Nodes = max(p.Nodes, 4)
		order := rng.Perm(p.Nodes)
		first := order[0]
		second := order[1]
		by := order[2]
		for _, i := range order[1:] {
			p.add(at, i, "drain", 0)
			p.add(at+4*time.Second, i, "resume", 0)
		}
		p.addWrite(at+time.Second, by, "submit", "vault", 1)
		p.addWrite(at+7*time.Second, by, "move", "vault", second)
		p.add(at+12*time.Second, second, "crash", 0)
		if rng.IntN(2) == 0 {
			p.add(at+12*time.Second, first, "crash", 0)
			for _, i := range order[2:] {
				p.add(at+15*time.Second, i, "drain", 0)
				p.add(at+45*time.Second, i, "resume", 0)
			}
			p.add(at+26*time.Second, first, "boot", 0)
		}
		p.addWrite(at+22*time.Second, by, "move", "vault", -1)
	},
})
