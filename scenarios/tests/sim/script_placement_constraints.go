package sim

import (
	"math/rand/v2"
	"time"
)

// This script runs jobs that may not run everywhere, while nodes get other labels, die and drain, and records
// come late. No node may accept a task that may not run there, and in the end each task runs where it may.
var _ = register(Script{
	Name: "placement-constraints",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3 + rng.IntN(2)
		p.noise, p.promises = noise{}, promises{noCrashes: true, constraintsHold: true}
		zones := []string{"zone eu", "zone us"}
		for i := range p.Nodes {
			p.add(at, i, zones[i%2], 0)
		}
		p.addWrite(at+3*time.Second, rng.IntN(p.Nodes), "submit", jobSpread, 6)
		p.add(at+8*time.Second, 0, "tally", 0)
		for i, job := range []string{jobOneZone, jobOnePerNode, jobLimitedLater} {
			p.addWrite(at+9*time.Second, 0, "submit", job, 2+min(i, 1))
		}
		for at += 13 * time.Second; at < chaosEnds-6*time.Second; at += 5 * time.Second {
			for i := range p.Nodes {
				p.add(at, i, "lag", 3*time.Second)
				if i > 0 { // the first host stays in zone eu
					p.add(at+100*time.Millisecond, i, zones[rng.IntN(2)], 0)
				}
				p.add(at+3500*time.Millisecond, i, []string{"boot", "resume"}[rng.IntN(2)], 0)
			}
			job := []string{jobOneZone, jobOnePerNode}[rng.IntN(2)]
			p.addOf(at+200*time.Millisecond, "owner", job, []string{"crash", "drain"}[rng.IntN(2)], 0)
			p.addWrite(at+time.Second, rng.IntN(p.Nodes), "put", job, 2)
		}
		p.add(chaosEnds-time.Second, 0, "boot", 0)
		p.add(chaosEnds-500*time.Millisecond, 0, "thin", 0)
	},
	steps: map[string]func(*Sim, *host, Step){
		"thin":  func(s *Sim, h *host, _ Step) { s.lowerMaxPerNode(h) },
		"tally": func(s *Sim, _ *host, _ Step) { s.checkSpread() },
	},
})
