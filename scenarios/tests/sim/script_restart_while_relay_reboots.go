package sim

import (
	"math/rand/v2"
	"time"
)

// This script restarts the agent of a host at home while the only server, through which the homes meet, reboots. The new agent has not
// heard the server's goodbye. No task may move or run twice.
var _ = register(Script{
	Name: "restart-while-relay-reboots",
	write: func(p *Plan, rng *rand.Rand, _ time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneInstance: true}
		at := p.behindNAT(rng, 1)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", p.Nodes)
		p.add(at+6*time.Second, 0, "stay", 0)
		p.add(at+6*time.Second, 0, "reboot", time.Duration(20+rng.IntN(25))*time.Second)
		p.add(at+7*time.Second, p.other(rng, 0), "upgrade", time.Second)
	},
})
