package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off a node, and changes a job once with the majority and several times at that node, which may also remove and
// recreate the job. The changes begin before any node has noticed the partition, or later. The majority's change must stand.
var _ = register(Script{
	Name: "majority-and-minority",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, agentsStayUp: true}
		p.Nodes = max(p.Nodes, 4)
		alone := rng.IntN(p.Nodes)
		by := p.other(rng, alone)
		p.addWrite(at+time.Second, by, "submit", "web", 1+rng.IntN(3))
		p.add(at+5*time.Second, alone, "isolate", 25*time.Second)

		first := at + 5*time.Second + time.Duration(1+rng.IntN(12000))*time.Millisecond
		ofMajority := []string{"put", "stop", "restart", "remove"}[rng.IntN(4)]
		p.addWrite(first+time.Duration(rng.IntN(4000))*time.Millisecond, by, ofMajority, "web", 2)

		ofMinority := [][]string{{"put", "scale", "restart"}, {"put", "remove"}, {"remove", "submit"}, {"remove", "submit", "put", "remove"}}
		for i, do := range ofMinority[rng.IntN(len(ofMinority))] {
			p.addWrite(first+time.Duration(i)*time.Second, alone, do, "web", 1+i)
		}
	},
})
