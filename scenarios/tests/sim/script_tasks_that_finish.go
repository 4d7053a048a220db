package sim

import (
	"math/rand/v2"
	"time"
)

// This script runs tasks that end by themselves, and may restart the machine of one, or destroy it. Each task
// must do its work once.
var _ = register(Script{
	Name: "tasks-that-finish",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobFinishing, 1+rng.IntN(3))
		if do := []string{"", "crash", "wipe"}[rng.IntN(3)]; do != "" {
			host := rng.IntN(p.Nodes)
			p.add(at+time.Duration(rng.Int64N(int64(12*time.Second))), host, do, 0)
			p.add(at+15*time.Second, host, "boot", 0)
		}
	},
})
