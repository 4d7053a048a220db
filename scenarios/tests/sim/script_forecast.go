package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/loss"
	"github.com/exitae337/orchestergo/runtime"
)

// This script fills the cluster more or less, asks what the loss of a node would do, and crashes that node. The sure fates must come true.
var _ = register(Script{
	Name: "forecast",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3 + rng.IntN(2)
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobUrgent, 1)
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "api", 2*p.Nodes)
		p.addWrite(at+4*time.Second, rng.IntN(p.Nodes), "submit", "web", 3*p.Nodes-2-rng.IntN(6))
		p.add(at+10*time.Second, rng.IntN(p.Nodes), "foretell", 35*time.Second)
	},
	steps: map[string]func(*Sim, *host, Step){"foretell": (*Sim).foretell},
})

// foretell crashes a host, and after st.For compares what runs with the forecast of its loss.
func (s *Sim) foretell(h *host, st Step) {
	if !h.awake() {
		return
	}
	forecast := loss.Of(h.agent.core.World(h.agent.now()), h.id, nil)
	h.crash()
	s.after(st.For, func() {
		for _, t := range forecast.Tasks {
			wrong := api.FateMoves
			if s.runsAny(func(l runtime.Labels) bool { return api.TaskID{Job: l.Job, Index: l.Slot}.Slot() == t.Task }) {
				wrong = api.FateDown
			}
			if t.Fate == wrong {
				s.violate("foretold", "the fate %q of %s without %s has not come true", t.Fate, t.Task, h.name)
			}
		}
	})
}
