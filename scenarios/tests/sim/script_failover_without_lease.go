package sim

import (
	"math/rand/v2"
	"time"
)

// This script kills the agent of jobFailover's primary for good at a moment when its container might have no lease: the task has just
// started again, or a third member has just joined, so that failover becomes possible. The engine is slow.
var _ = register(Script{
	Name: "failover-without-lease",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.Nodes = 3
		if rng.IntN(2) == 0 {
			p.addWrite(at, 0, "submit", jobFailover, 2)
			p.addWrite(at+10*time.Second, 0, "restart", jobFailover, 0)
			p.addOf(at+10*time.Second+time.Duration(rng.Int64N(int64(2*time.Second))), "owner", jobFailover, "kill", 0)
			return
		}
		p.add(at, 2, "wipe", 0)
		p.add(at+6*time.Second, 0, "bury", 0)
		p.addWrite(at+7*time.Second, 0, "submit", jobFailover, 1)
		p.addOf(at+16*time.Second, "owner", jobFailover, "slow", 10*time.Second)
		p.add(at+16*time.Second, 2, "boot", 0)
		p.addOf(at+18*time.Second+time.Duration(rng.Int64N(int64(5*time.Second))), "owner", jobFailover, "kill", 0)
	},
})
