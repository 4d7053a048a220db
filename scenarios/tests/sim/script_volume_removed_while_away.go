package sim

import (
	"math/rand/v2"
	"time"
)

// This script stops the only node that takes tasks, which has the volumes of a job, and removes the job, the
// volumes, a secret and the node. When the removals are forgotten, the node starts again. It must not bring the
// volumes or the secret back. Meanwhile a job gets another value of its secret.
var _ = register(Script{
	Name: "volume-removed-while-away",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.promises = promises{batchOnce: true, startFirst: true}
		p.retention, p.noise = 10*time.Second, noise{}
		away := rng.IntN(p.Nodes)
		by := p.other(rng, away)
		for i := range p.Nodes {
			if i != away {
				p.add(at, i, "drain", 0)
				p.add(at+7*time.Second, i, "resume", 0)
			}
		}
		p.addWrite(at+time.Second, by, "submit", "vault", 1+rng.IntN(2))
		p.addWrite(at+time.Second, by, "secret", "old", 1)
		p.addWrite(at+time.Second, by, "secret", "pin", 1)
		p.addWrite(at+2*time.Second, by, "submit", "keeper", 1)
		p.add(at+6*time.Second, away, "crash", 0)
		p.addWrite(at+8*time.Second, by, "remove", "vault", 0)
		p.addWrite(at+8*time.Second, by, "secret", "old", 0)
		p.addWrite(at+8*time.Second, by, "secret", "pin", 2)
		p.addWrite(at+9*time.Second, by, "removevolumes", "vault", 0)
		p.Steps = append(p.Steps, Step{At: at + 22*time.Second, Do: "forget", Host: by, Peer: away})
		p.add(at+36*time.Second, away, "boot", 0)
	},
})
