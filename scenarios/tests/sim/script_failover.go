package sim

import (
	"math/rand/v2"
	"strings"
	"time"
)

// This script runs a database whose volume has copies, and then loses or cuts off its primary, while others fail, leave, join or are
// slow.
var _ = register(Script{
	Name: "failover",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{lost: []float64{0, 0.02}[rng.IntN(2)]}
		p.promises = promises{noCrashes: true}
		p.Nodes = 3 + rng.IntN(3)
		copies := 2
		menu := strings.Fields("isolate cut oneway kill crash pause mute upgrade lag")
		if rng.IntN(2) == 0 {
			copies, menu = 1, append(menu, "leave")
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobFailover, copies)
		at += 8 * time.Second
		for range 1 + rng.IntN(2) {
			away := time.Duration(rng.Int64N(int64(min(40*time.Second, chaosEnds-time.Second-at))))
			p.addOf(at, "owner", jobFailover, []string{"crash", "kill", "isolate", "pause", "outage", "drain"}[rng.IntN(6)], away)
			for i := range p.Nodes {
				p.add(at+away, i, []string{"boot", "resume"}[rng.IntN(2)], 0)
			}
			for range rng.IntN(4) {
				soon := at + time.Duration(rng.Int64N(int64(min(25*time.Second, chaosEnds-at))))
				by := rng.IntN(p.Nodes)
				p.Steps = append(p.Steps, p.fault(rng, soon, menu[rng.IntN(len(menu))]))
				p.add(soon+time.Duration(rng.Int64N(int64(10*time.Second))), by, "boot", 0)
			}
			at += 10*time.Second + time.Duration(rng.Int64N(int64(18*time.Second)))
		}
	},
})
