package sim

import (
	"math/rand/v2"
	"time"
)

// This script blocks the connections of jobFailover's primary, while gossip still reaches it. If
// that lasts, the task has to run on another node. In other runs the block ends around the time of
// the failover, or spares some nodes, or agents die meanwhile. There must never be two writers.
var _ = register(Script{
	Name: "primary-only-gossips",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		const primary = 0

		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.Nodes = 3 + rng.IntN(3)
		for other := primary + 1; other < p.Nodes; other++ {
			p.add(at, other, "drain", 0)
			p.add(at+3*time.Second, other, "resume", 0)
		}
		p.addWrite(at+time.Second, primary, "submit", jobFailover, 1+rng.IntN(2))
		at += 12 * time.Second

		if rng.IntN(2) == 0 {
			p.add(at, primary, "mute", chaosEnds)
			for other := primary + 1; other < p.Nodes; other++ {
				p.Core = append(p.Core, other)
				p.Rest = append(p.Rest, Step{At: chaosEnds, Do: "deaf", Host: primary, Peer: other})
			}
			p.add(at+keepalive+failover+40*time.Second, primary, "failedover", 0)
			return
		}

		for other := primary + 1; other < p.Nodes; other++ {
			if rng.IntN(6) > 0 {
				lasts := keepalive + failover + time.Duration(rng.Int64N(int64(10*time.Second)))
				p.Steps = append(p.Steps, Step{At: at, Do: "deaf", Host: primary, Peer: other, For: lasts})
			}
		}
		if rng.IntN(2) == 0 {
			victim := rng.IntN(p.Nodes)
			killAt := at + time.Duration(rng.Int64N(int64(keepalive+failover)))
			p.add(killAt, victim, "kill", 0)
			p.add(killAt+300*time.Millisecond, victim, "boot", 0)
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"failedover": func(s *Sim, primary *host, _ Step) {
			owners := s.subjects(Step{Of: "owner", Job: jobFailover})
			if len(owners) == 0 || owners[0] == primary {
				s.violate("stranded", "%s has lost its lease, and no other node runs %s", primary.name, jobFailover)
			}
		},
	},
})
