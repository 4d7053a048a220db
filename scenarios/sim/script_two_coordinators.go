package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
)

// This script makes all other nodes take a job's coordinator for dead, and submits the job. Then the coordinator
// and another node both award its slots, while records come late. No slot may run twice.
var _ = register(Script{
	Name: "two-coordinators",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneInstance: true}
		p.addOf(at-time.Millisecond, "coordinator", "freeze", "doubt", 3*time.Second)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "freeze", 1+rng.IntN(3))
		heard := at + time.Duration(rng.Int64N(int64(60*time.Millisecond)))
		for i := range p.Nodes {
			p.add(heard, i, "lag", 4*time.Second)
		}
	},
	bugs: []Bug{
		plant("no-rivals", "if two nodes award a slot that must not run twice, only one succeeds",
			core.Faults{Standing: func(st *bidding.SlotView) { st.Rival = "" }}).from(2),
		plant("taken-untold", "a bid says if the node already has a slot that must not run twice",
			core.Faults{Bidder: func(b *bidding.Bidder) { b.Taken = nil }}).from(2),
	},
})
