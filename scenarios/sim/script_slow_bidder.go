package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/planted"
)

// In this script, the only host with a volume from an earlier cluster takes two seconds for each bid. The task must still start there.
var _ = register(Script{
	Name: "slow-bidder",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, dataStay: true}

		slow := rng.IntN(p.Nodes)
		p.add(at, slow, "leavedata", 0)
		p.add(at, slow, "slowbids", 0)
		p.addWrite(at+5*time.Second, rng.IntN(p.Nodes), "submit", "vault", 1)
	},
	steps: map[string]func(*Sim, *host, Step){
		"leavedata": leaveData,
		"slowbids":  func(_ *Sim, h *host, _ Step) { h.bidDelay = 2 * time.Second },
	},
	bugs: []Bug{
		plant("slow-not-awaited", "the first auction for a volume waits for slow nodes", core.Faults{Bug: planted.SkipsSlowBidders}),
	},
})
