package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// This script runs a database on a volume of the network. Again and again it stops, drains or cuts off the node that runs it for a
// while, and meanwhile changes the job or submits it anew. Containers outlive their agents, but only one instance at a time may write.
var _ = register(Script{
	Name: "network-volume",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobNAS, 1)
		for at += 4 * time.Second; at < chaosEnds-10*time.Second; at += 12 * time.Second {
			away := 2*time.Second + time.Duration(rng.Int64N(int64(15*time.Second)))
			p.addOf(at, "owner", jobNAS, []string{"drain", "crash", "kill", "isolate", "upgrade", "down"}[rng.IntN(6)], away)
			if rng.IntN(3) == 0 {
				p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "remove", jobNAS, 0)
				p.addWrite(at+4*time.Second, rng.IntN(p.Nodes), "submit", jobNAS, 1)
			} else {
				p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), []string{"put", "restart", "stop"}[rng.IntN(3)], jobNAS, 1)
				p.addWrite(at+4*time.Second, rng.IntN(p.Nodes), "restart", jobNAS, 1)
			}
			for i := range p.Nodes {
				p.add(at+away, i, []string{"boot", "resume"}[rng.IntN(2)], 0)
			}
		}
	},
})

// jobNAS is a database on a volume of the network. It freezes in a partition, since two instances of it would destroy the data.
const jobNAS = "nas"

func nasVolume() api.Volume {
	return api.Volume{Type: "volume", Source: "nas", Target: "/data", Options: map[string]string{"type": "nfs", "device": ":/db"}}
}

// checkOneWriter checks that no other instance of c's slot writes to its network volume, unless the node of that instance was removed
// from the cluster.
func (s *Sim) checkOneWriter(c *runtime.Container) {
	for _, o := range s.hosts {
		for _, other := range o.engine.containers {
			if runsBeside(other, c) && !s.removed[other.Labels.Node] {
				s.violate("twice", "%s writes to the volume of %s, which still runs on %s", c.Labels.Task(), other.Labels.Task(), o.name)
			}
		}
	}
}
