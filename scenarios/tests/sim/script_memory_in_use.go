package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// workingSet is what each task uses in the script below, far more than it reserves.
const workingSet = 1500 << 20

// otherMemory is what programs outside orch use there, by host.
var otherMemory = [...]api.Bytes{0, 1500 << 20, 2400 << 20, 3500 << 20}

// This script has two jobs heal at the same time. Two of the nodes that are left have the memory for one each, and the third for none.
var _ = register(Script{
	Name: "memory-in-use",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = len(otherMemory)
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		for host := 1; host < p.Nodes; host++ {
			p.add(at, host, "drain", 0)
			p.add(at+6*time.Second, host, "resume", 0)
		}
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "web", 1)
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "api", 1)
		for host := range p.Nodes {
			p.add(at+10*time.Second, host, "measure", 0)
			p.add(chaosEnds-time.Second, host, "measure", 0)
		}
		p.add(at+15*time.Second, 0, "crash", 0)
	},
	steps: map[string]func(*Sim, *host, Step){"measure": func(s *Sim, h *host, _ Step) { s.measure(h) }},
})

// measure gives the node on a host a sample of its memory, and checks that it is not overfilled.
func (s *Sim) measure(h *host) {
	if !h.awake() {
		return
	}
	sample := world.MemorySample{Tasks: map[string]api.Bytes{}, Total: h.room.Memory}
	for _, c := range h.engine.containers {
		if c.State == runtime.Running {
			sample.Tasks[c.ID] = workingSet
		}
	}
	sample.Available = sample.Total - otherMemory[h.index] - sample.UsedByTasks()
	if sample.Available < 0 {
		s.violate("overfilled", "%s lacks %s, although another node has the memory", h.name, -sample.Available)
	}
	h.agent.core.Usage.NoteMemory(sample, h.agent.now())
	h.agent.tickSoon()
}
