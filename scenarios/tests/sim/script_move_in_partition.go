package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off the node of a task with data, and a user moves the task to another node. The old instance runs on. When the
// partition heals, the task must stay where the user has put it.
var _ = register(Script{
	Name: "move-in-partition",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.Nodes = max(p.Nodes, 4)
		order := rng.Perm(p.Nodes)
		job := []string{"vault", "data"}[rng.IntN(2)]
		first := order[0]
		second := order[1]
		by := order[2]
		for _, i := range order[1:] {
			p.add(at, i, "drain", 0)
			p.add(at+4*time.Second, i, "resume", 0)
		}
		p.addWrite(at+time.Second, by, "submit", job, 1)
		p.add(at+8*time.Second, first, "isolate", 25*time.Second)
		p.addWrite(at+16*time.Second, by, "move", job, second)
		p.add(at+30*time.Second, second, "keep", 0)
	},
	steps: map[string]func(*Sim, *host, Step){"keep": keepTasks},
})
