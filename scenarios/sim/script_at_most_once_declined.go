package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
)

// This script has two nodes award all the room of the cluster at once, so that nodes decline many awards. A node
// must not start a task whose award it has not accepted.
var _ = register(Script{
	Name: "at-most-once-declined",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3
		p.noise = noise{}
		order := rng.Perm(p.Nodes)
		p.addWrite(at, order[0], "submit", "once", 5*p.Nodes)
		p.addWrite(at, order[1], "submit", "batch", 5*p.Nodes)
	},
	bugs: []Bug{
		plant("note-accepted", "a node starts a task that runs at most once only after it has accepted the award",
			core.Faults{Local: notesAreAccepted}).from(107),
	},
})
