package sim

import (
	"math/rand/v2"
	"time"
)

// This script drains and resumes all nodes again and again while jobs are submitted and removed. Messages come
// late or twice, and records come late. If an award is sent again, only the later one may count.
var _ = register(Script{
	Name: "repeated-awards",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{twice: 0.5, late: 0.5, delay: time.Second}
		for i := range p.Nodes {
			p.add(at, i, "lag", 10*time.Second)
			for t, n := at, 0; t < at+10*time.Second; n++ {
				p.add(t, i, []string{"drain", "resume"}[n%2], 0)
				t += time.Duration(rng.ExpFloat64() * float64(300*time.Millisecond))
			}
		}
		for i := range 5 {
			name := drawnNames[i%2]
			p.addWrite(at+time.Duration(i)*2*time.Second, rng.IntN(p.Nodes), "submit", name, 3)
			p.addWrite(at+time.Duration(i)*2*time.Second+1900*time.Millisecond, rng.IntN(p.Nodes), "remove", name, 0)
		}
	},
})
