package sim

import (
	"maps"
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This script damages the tables of all nodes, and starts their agents again. No container may end until a user says that the tables
// will not come back.
var _ = register(Script{
	Name: "all-tables-lost",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 1+rng.IntN(p.Nodes))
		for i := range p.Nodes {
			p.add(at+5*time.Second, i, "losetable", 0)
			p.add(at+6*time.Second+time.Duration(rng.Int64N(int64(2*time.Second))), i, "boot", 0)
			p.add(chaosEnds-time.Second, i, "giveuptable", 0)
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"losetable": func(_ *Sim, h *host, _ Step) { h.loseTable() },
		"giveuptable": func(_ *Sim, h *host, _ Step) {
			h.amnesic = false
			h.endLoss()
		},
	},
})

// loseTable ends the agent and empties its table. The node keeps its key and its containers.
func (h *host) loseTable() {
	h.kill()
	h.sim.lostDisk(h, disk{})
	h.disk, h.old = disk{records: map[string]gossip.Record{}}, nil
	h.loss, h.amnesic = &world.TableLoss{At: h.clock()}, true
	h.stoppingAtLoss = maps.Clone(h.engine.ending)
}

// endLoss removes the note that the table is lost.
func (h *host) endLoss() {
	h.loss = nil
	if h.agent != nil {
		h.agent.core.Table.SetLoss(nil)
	}
}

// checkSurvivesTableLoss checks that no container ends on a host whose table is lost, when no other host has one to give back.
func (s *Sim) checkSurvivesTableLoss(h *host, c *runtime.Container) {
	if h.amnesic && !h.stoppingAtLoss[c.ID] {
		s.violate("unspared", "%s has ended %s, although no table knows whether its job was removed", h.name, c.Labels.Task())
	}
}
