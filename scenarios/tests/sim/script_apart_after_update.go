package sim

import (
	"math/rand/v2"
	"time"
)

// This script starts and updates a service with one replica for each node, while another job fills the nodes unevenly. No node may
// get two replicas.
var _ = register(Script{
	Name: "apart-after-update",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3 + rng.IntN(2)
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		job := []string{"web", "roll", jobStopFirst}[rng.IntN(3)]
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "api", 1+rng.IntN(p.Nodes-1))
		p.addWrite(at+4*time.Second, rng.IntN(p.Nodes), "submit", job, p.Nodes)
		p.addWrite(at+10*time.Second, rng.IntN(p.Nodes), "put", job, p.Nodes)
		p.add(chaosEnds-time.Second, 0, "check replicas", 0)
	},
	steps: map[string]func(*Sim, *host, Step){"check replicas": func(s *Sim, _ *host, _ Step) { s.checkOneSlotPerNode() }},
})

// checkOneSlotPerNode checks that no node has the latest attempts of two slots of one job.
func (s *Sim) checkOneSlotPerNode() {
	for _, a := range s.healed() {
		w := a.core.World(a.now())
		for _, job := range w.CurrentJobs() {
			if s.sparedJobs[job.Spec.Name] {
				continue // a spare has no unused node to go to
			}

			own := 0
			for slot := range w.DesiredSlots(job) {
				if task := w.AssignmentOf(job.Slot(slot)); task != nil && task.Owner() == w.Self {
					own++
				}
			}
			if own > 1 {
				s.violate("stacked", "%s has %d tasks of %s", a.host.name, own, job.Spec.Name)
			}
		}
	}
}
