package sim

import (
	"math/rand/v2"
	"time"
)

// This script destroys the disk of a node right after a write to it. The node may be cut off before, so that it
// cannot pass the write on, or other disks with the write are destroyed too. No acknowledged write may be lost.
var _ = register(Script{
	Name: "disk-lost-after-write",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		for range 4 {
			st := p.write(rng, at, "submit")
			lost := at + time.Duration(rng.Int64N(int64(60*time.Millisecond)))
			switch rng.IntN(4) {
			case 0:
				p.add(at-10*time.Millisecond, st.Host, "isolate", 2*time.Second)
				lost += 500 * time.Millisecond
			case 1:
				p.add(at-10*time.Millisecond, st.Host, "wipeholders", 0)
			case 2: // for so long that it takes the others for dead
				p.add(at-detection-time.Second, st.Host, "isolate", detection+3*time.Second)
				lost += 500 * time.Millisecond
			}
			p.Steps = append(p.Steps, st)
			p.add(lost, st.Host, "wipe", 0)
			p.add(at+2*time.Second, st.Host, "boot", 0)
			at += 8 * time.Second
		}
	},
})
