package sim

import (
	"math/rand/v2"
	"time"
)

// This script stops a node, removes a job, and starts the node again when the others have forgotten the removal.
// It may also remove the node from the cluster. The node must not bring the job back.
var _ = register(Script{
	Name: "job-removed-while-away",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.retention = 10 * time.Second
		away := rng.IntN(p.Nodes)
		job := p.write(rng, at, "submit")
		remove := job
		remove.Do = "remove"
		remove.Host = p.other(rng, away)
		remove.At = at + 7*time.Second
		p.Steps = []Step{job, p.write(rng, at+time.Second, "submit"), remove}
		p.add(at+4*time.Second, away, []string{"kill", "crash"}[rng.IntN(2)], 0)
		if rng.IntN(2) == 0 {
			p.Steps = append(p.Steps, Step{At: at + 18*time.Second, Do: "forget", Host: remove.Host, Peer: away})
		}
	},
})
