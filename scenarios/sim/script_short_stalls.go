package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/runtime"
)

// This script cuts off some nodes in turn for too short a time to be declared dead. Whatever the detector of silence says, no original
// task may stop, and tasks with data get no spare.
var _ = register(Script{
	Name: "short-stalls",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.addWrite(at, 0, "submit", "web", p.Nodes)
		p.addWrite(at, 0, "submit", jobAnonymous, 2)
		p.addWrite(at, 0, "submit", "freeze", 2)
		for i := range p.Nodes {
			p.add(at+10*time.Second, i, "keeporiginals", 0)
		}
		for turn, i := range rng.Perm(p.Nodes)[:min(p.Nodes, 4)] {
			p.add(at+time.Duration(11+6*turn)*time.Second, i, "isolate", 1700*time.Millisecond)
		}
	},
	steps: map[string]func(*Sim, *host, Step){"keeporiginals": keepOriginals},
	bugs: []Bug{
		plant("spare-with-data", "only stateless tasks get a spare", core.Faults{Bug: planted.SparesAnyTask}).from(1),
		plant("spare-wins", "a node that was only silent keeps its tasks", core.Faults{Bug: planted.YieldsToSpares}).from(1),
		plant("won-back-as-new", "a task stays the original if its node wins the slot back in an auction",
			core.Faults{Local: forgetWonBack}).from(309),
	},
})

// keepOriginals tells the oracle that no node may stop the first attempts that run on h now.
func keepOriginals(s *Sim, h *host, _ Step) {
	for _, c := range h.engine.containers {
		s.keeps[c.ID] = c.State == runtime.Running && c.Labels.Epoch == 1
	}
}

// forgetWonBack is a planted bug: a node does not reclaim a slot that it has won back in an auction.
func forgetWonBack(l *reconcile.State) {
	for key, attempt := range l.Slots {
		if attempt.Owner() == l.Self {
			delete(l.Displaced, key)
		}
	}
}
