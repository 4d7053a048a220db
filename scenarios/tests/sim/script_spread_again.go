package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This script stacks replicas while one node is drained, and then resumes that node. The node must get a task without a gap in the
// service, and then the moves must end. If tasks fail there, the moves must become rare. A minority must move nothing.
var _ = register(Script{
	Name: "spread-again",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, alwaysServed: true}
		p.Nodes = 3 + rng.IntN(2)
		const empty = 1
		p.add(at, empty, "drain", 0)
		p.addWrite(at+2*time.Second, 0, "submit", "web", p.Nodes+1)
		p.add(at+20*time.Second, empty, "resume", 0)

		switch p.Seed / 2 % 3 {
		case 0:
			p.addWrite(at+180*time.Second, 0, "fewmoves", "web", p.Nodes+1)
			if p.Seed%2 == 0 { // with odd seeds, nodes are falsely silent, and so never steady
				p.add(at+110*time.Second, empty, "gottask", 0)
			}
		case 1:
			p.add(chaosEnds+time.Second, empty, "fail", 130*time.Second)
			if p.Seed%2 == 0 {
				p.addWrite(at+180*time.Second, 0, "fewmoves", "web", 1)
			}
		default:
			p.Nodes = 4
			p.Core = []int{0, empty}
			p.add(at, 2, "crash", 0)
			p.add(at, 3, "crash", 0)
			p.addWrite(at+110*time.Second, 0, "fewmoves", "web", 0)
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"gottask": func(s *Sim, h *host, _ Step) {
			if !slices.ContainsFunc(h.engine.containers, func(c *runtime.Container) bool { return c.State == runtime.Running }) {
				s.violate("stacked", "%s has no task, while another node has several", h.name)
			}
		},
		"fewmoves": func(s *Sim, _ *host, st Step) {
			if count := s.moves.afterChaos[st.Job]; count > st.N {
				s.violate("restless", "%d tasks of %s have moved, and at most %d should", count, st.Job, st.N)
			}
		},
	},
})
