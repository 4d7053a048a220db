package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/planted"
)

// This script kills all agents just after a job was submitted, and starts them one by one. The first ones may not know where its tasks
// were placed, and miss the last ones for long. No task may run twice.
var _ = register(Script{
	Name: "return-one-by-one",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneInstance: true}
		at += 5 * time.Second
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", p.Nodes)
		at += time.Duration(20+rng.IntN(1000)) * time.Millisecond
		pause := (chaosEnds - at) / time.Duration(p.Nodes-1)
		for turn, i := range rng.Perm(p.Nodes) {
			p.add(at, i, "kill", 0)
			p.add(at+time.Second+time.Duration(turn)*pause, i, "boot", 0)
		}
	},
	bugs: []Bug{
		plant("any-witness", "nodes that were away together do not reassure each other", core.Faults{Bug: planted.TrustsAnyWitness}),
		plant("overdue-on-return", "a node that returns gets time to report on the tasks that it was starting",
			core.Faults{Bug: planted.HurriesReturnedNode}).from(10),
	},
})
