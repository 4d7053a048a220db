package sim

import (
	"math/rand/v2"
	"time"
)

// This script properly restarts the agent or the machine of the only server, through which the homes meet. They lose each other until
// it is back. No task may move or run twice.
var _ = register(Script{
	Name: "relay-reboots",
	write: func(p *Plan, rng *rand.Rand, _ time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneInstance: true}
		at := p.behindNAT(rng, 1)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", []string{"web", jobPublished, "freeze"}[rng.IntN(3)], p.Nodes)
		p.add(at+6*time.Second, 0, "stay", 0)
		p.add(at+6*time.Second, 0, []string{"upgrade", "reboot"}[rng.IntN(2)], time.Duration(1+rng.IntN(40))*time.Second)
	},
})
