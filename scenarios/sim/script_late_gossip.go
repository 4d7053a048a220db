package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// In this script, gossip reports a node dead for a few seconds while its records still arrive, as when a short partition heals. The
// node's tasks must stay.
var _ = register(Script{
	Name: "late-gossip",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.addWrite(at, 0, "submit", "web", p.Nodes)
		for i := range p.Nodes {
			p.add(at+10*time.Second, i, "keeporiginals", 0)
		}

		length := time.Duration(1000+rng.IntN(3000)) * time.Millisecond
		p.add(at+11*time.Second, rng.IntN(p.Nodes), "doubt", length)
	},
	steps: map[string]func(*Sim, *host, Step){"keeporiginals": keepOriginals},
	bugs: []Bug{
		{Name: "reclaim-unmarked", Rule: "a reclaimed task is not replaced again at once", Seed: 1, Written: unmarkReclaim},
	},
})

// unmarkReclaim is a planted bug: the record of a reclaimed task looks like that of any other attempt.
func unmarkReclaim(r, _ gossip.Record) gossip.Record {
	assignment, err := record.DecodeAssignment(r)
	if err != nil || assignment.AuctionKind != reason.KindReclaimed {
		return r
	}

	assignment.AuctionKind = ""
	if changed, err := assignment.Record(time.UnixMilli(r.Time)); err == nil {
		return changed
	}
	return r
}
