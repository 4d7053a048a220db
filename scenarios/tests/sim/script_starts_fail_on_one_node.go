package sim

import (
	"math/rand/v2"
	"time"
)

// This script makes every start fail on one node. That node always has the most free room, so it could win all
// auctions. The tasks must soon run elsewhere.
var _ = register(Script{
	Name: "starts-fail-on-one-node",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, deadline: 20 * time.Second}
		bad := rng.IntN(p.Nodes)
		p.add(at, bad, "fail", time.Minute)
		for i, name := range drawnNames[:2] {
			p.addWrite(at+time.Duration(i+1)*time.Second, p.other(rng, bad), "submit", name, 2)
		}
	},
})
