package sim

import (
	"math/rand/v2"
	"time"
)

// This script updates a job to a version whose tasks crash, and may change it once more before they have failed. All the time, each
// slot must have an instance that runs, and the job must get its earlier version again.
var _ = register(Script{
	Name: "failed-update",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, alwaysServed: true}
		n, job := 2+rng.IntN(p.Nodes), "web"
		if rng.IntN(3) == 0 {
			job, p.alwaysServed = jobStopFirst, false
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", job, n)
		p.addWrite(at+5*time.Second, rng.IntN(p.Nodes), "spoil", job, 0)
		if do := []string{"", "scale", "spoil", "halt", "restart"}[rng.IntN(5)]; do != "" {
			p.addWrite(at+7*time.Second+time.Duration(rng.Int64N(int64(6*time.Second))), rng.IntN(p.Nodes), do, job, n-1)
		}
		if rng.IntN(2) == 0 {
			p.addWrite(at+35*time.Second, rng.IntN(p.Nodes), "put", job, 1+rng.IntN(p.Nodes))
		}
	},
})
