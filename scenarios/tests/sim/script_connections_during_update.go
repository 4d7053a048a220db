package sim

import (
	"math/rand/v2"
	"time"
)

// This script lets all hosts connect to a job while one of its nodes drains, the job changes, or it gets fewer
// tasks. The tasks may have health checks that take long, and those of the next version may listen on the wrong
// port. All connections must succeed.
var _ = register(Script{
	Name: "connections-during-update",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		n := 2 + rng.IntN(2)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobPublished, n)
		startClients := at // before any task starts, since a running container cannot gain a health check
		at += clientsDelay
		switch rng.IntN(4) {
		case 0:
			p.addOf(at, "owner", jobPublished, "drain", 0)
		case 1:
			p.addWrite(at, rng.IntN(p.Nodes), "put", jobPublished, n)
		case 2:
			p.addWrite(at, rng.IntN(p.Nodes), "scale", jobPublished, 1)
		case 3:
			p.addWrite(at, rng.IntN(p.Nodes), "misdirect", jobPublished, 0)
		}
		p.add(startClients, 0, "visit", []time.Duration{0, 15 * time.Second}[rng.IntN(2)])
	},
	steps: map[string]func(*Sim, *host, Step){
		"visit":     func(s *Sim, _ *host, st Step) { s.startClients(st.For) },
		"misdirect": func(s *Sim, h *host, st Step) { s.breakJob(h, st, misdirected) },
	},
})
