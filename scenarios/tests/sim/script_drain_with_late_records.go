package sim

import (
	"math/rand/v2"
	"time"
)

// This script delays the records that reach all nodes but a job's coordinator, and then drains the node of a
// task that must not run twice. An award must bring the records that its receiver needs.
var _ = register(Script{
	Name: "drain-with-late-records",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, batchOnce: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "batchlong", 1)
		p.addOf(at+30*time.Millisecond, "others", "batchlong", "lag", 12*time.Second)
		p.addOf(at+2*time.Second, "owner", "batchlong", "drain", 0)
	},
})
