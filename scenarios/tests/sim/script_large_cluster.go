package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// This script has so many nodes that records spread along the tree. First jobs are submitted, updated and removed while nothing is broken.
// Then an agent restarts. It gossips its number of tasks then, and has to correct that when their job is removed. Nodes die, and the
// cluster is divided, so that some nodes still use the tree and others do not. Half of the runs add random faults and writes.
var _ = register(Script{
	Name: "large-cluster",
	write: func(p *Plan, rng *rand.Rand, _ time.Duration) {
		p.Nodes = gossip.MaxDirectPeers + 4 + rng.IntN(3)
		at := time.Duration(p.Nodes+3) * time.Second
		p.noise, p.promises = noise{}, promises{noCrashes: true, intactFrom: at, intactUntil: at + 9*time.Second}
		for _, job := range []string{"web", "api", "roll", "batch"} {
			p.addWrite(at+time.Duration(rng.Int64N(int64(time.Second))), rng.IntN(p.Nodes), "submit", job, 2+rng.IntN(3))
		}
		p.addWrite(at+3*time.Second, rng.IntN(p.Nodes), "put", "roll", 3)
		p.addWrite(at+5*time.Second, rng.IntN(p.Nodes), "remove", "batch", 0)

		at = p.intactUntil
		p.addOf(at, "owner", "api", "upgrade", time.Second)
		p.addOf(at+2*time.Second, "owner", "web", "crash", 0)
		p.add(at+3*time.Second, rng.IntN(p.Nodes), "kill", 0)
		p.addWrite(at+5*time.Second, rng.IntN(p.Nodes), "remove", "api", 0)
		p.split(at+7*time.Second, 1+rng.IntN(4), time.Duration(8+rng.IntN(8))*time.Second)
		p.addWrite(at+9*time.Second, rng.IntN(p.Nodes), "put", "web", 3)
		if rng.IntN(2) == 0 {
			p.add(at, 0, "noise", 0)
			p.mix(rng, at, slices.Concat(gentleSteps, faults))
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"noise": func(s *Sim, _ *host, _ Step) {
			s.noise = noise{lost: 0.02, twice: 0.05, late: 0.1, delay: 300 * time.Millisecond}
		},
	},
})

// spreadTime is how long a record may take to reach all nodes while nothing is broken. Two nodes of this script are at most four hops
// apart. Each hop waits for a batch, collects for pushDelay, and takes up to 10 ms.
const spreadTime = 4 * (gossip.BatchInterval + pushDelay + 10*time.Millisecond)

// expectEverywhere checks that all nodes have these new records, or later ones, after spreadTime, if nothing is broken until then.
func (s *Sim) expectEverywhere(recs []gossip.Record) {
	if s.now < s.plan.intactFrom || s.now+spreadTime > s.plan.intactUntil {
		return
	}
	s.after(spreadTime, func() {
		for _, a := range s.healed() {
			for _, r := range recs {
				if cur, ok := a.table.Get(r.Key); !ok || cur.Stamp.Compare(r.Stamp) < 0 {
					s.violate("unspread", "%s lacks %s after %s", a.host.name, r, spreadTime)
				}
			}
		}
	})
}
