package sim

import (
	"math/rand/v2"
	"time"
)

// This script pauses the agent of a job's coordinator while the job is submitted, until other nodes have placed
// the tasks. When the agent goes on, no task may move.
var _ = register(Script{
	Name: "paused-coordinator",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.noCrashes = noise{}, true
		wakes := at + detection + time.Duration(rng.Int64N(int64(3*time.Second)))
		p.addOf(at, "coordinator", "web", "pause", wakes-at)
		for i := range p.Nodes {
			p.addWrite(at+time.Duration(i+1)*100*time.Millisecond, i, "submit", "web", 2)
		}
		p.add(wakes-time.Millisecond, 0, "stay", 0)
	},
})
