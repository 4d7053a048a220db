package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/planted"
)

// This script fills the cluster with one job. Then it changes the job, so that old instances have to stop before new ones start, or it
// submits another job, which must start soon after the first one shrinks.
var _ = register(Script{
	Name: "full-cluster",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3
		p.noise, p.promises = noise{}, promises{noCrashes: true, deadline: 8 * time.Second}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes)
		if rng.IntN(2) == 0 {
			p.addWrite(at+8*time.Second, rng.IntN(p.Nodes), "put", "web", 5*p.Nodes)
			return
		}
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "api", 1)
		p.addWrite(at+30*time.Second, rng.IntN(p.Nodes), "scale", "web", p.Nodes)
	},
	bugs: []Bug{
		plant("never-first", "if there is no room for both copies, the old one stops first",
			core.Faults{Bidder: func(b *bidding.Bidder) { b.OldInstances = nil }}).from(1),
		plant("beside-anyway", "a new copy that needs the room of the old one waits until the old one is gone",
			core.Faults{Local: neverStopFirst}).from(1),
		plant("deaf-to-room", "a slot that waits for room is tried again when there is more", core.Faults{Bug: planted.IgnoresFreedRoom}),
	},
})
