package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
)

// This script delays many answers for longer than nodes wait for them. A node that accepts an award can send
// nothing for a moment, but not for so long that others take it for dead. No batch task may run twice.
var _ = register(Script{
	Name: "late-answers",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{late: 0.3, delay: 3 * time.Second}, promises{noCrashes: true, batchOnce: true}
		p.add(at-10*time.Millisecond, 0, "cutacceptor", 3*time.Second)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", []string{"web", "batchlong"}[rng.IntN(2)], 1+rng.IntN(p.Nodes))
	},
	bugs: []Bug{
		plant("all-coordinate", "one node alone auctions the slots of a job", core.Faults{World: allCoordinate}).from(3),
		{Name: "no-anti-entropy", Rule: "nodes compare their tables again and again", NoAntiEntropy: true, Seed: 2},
		{Name: "silence-moves",
			Rule: "the award of a slot that must not run twice goes to the same node until that answers", SilenceMoves: true},
	},
})
