package sim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// This script mixes random writes with random faults among one or two servers and some homes. No node leaves, since the homes would be
// divided for good without a server.
var _ = register(Script{
	Name:  "random-faults-behind-nat",
	share: 4,
	write: func(p *Plan, rng *rand.Rand, _ time.Duration) {
		servers := 1 + rng.IntN(2)
		at := p.behindNAT(rng, servers)
		p.mix(rng, at, slices.Concat(strings.Fields("drain resume resume"), faults))
		for range 1 + rng.IntN(2) {
			when := at + time.Duration(rng.Int64N(int64(chaosEnds-at)))
			away := time.Duration(1+rng.IntN(30)) * time.Second
			p.add(when, rng.IntN(servers), []string{"upgrade", "reboot", "outage"}[rng.IntN(3)], min(away, chaosEnds-when))
		}
	},
})
