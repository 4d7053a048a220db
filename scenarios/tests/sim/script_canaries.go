package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
)

// This script updates a job with one canary. Then nodes fail or drain, and the job grows. No other slot may get the new version
// before the next update, which is for all.
var _ = register(Script{
	Name: "canaries",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		job, user := []string{"web", jobStopFirst}[rng.IntN(2)], rng.IntN(p.Nodes)
		p.addWrite(at, user, "submit", job, p.Nodes)
		p.addWrite(at+5*time.Second, user, "canary", job, 1)
		victim, when := p.other(rng, user), at+time.Duration(5+rng.IntN(15))*time.Second
		p.add(when, victim, []string{"crash", "isolate", "drain"}[rng.IntN(3)], 15*time.Second)
		p.addWrite(at+20*time.Second, user, "scale", job, p.Nodes+1)
		p.addWrite(at+40*time.Second, user, "countcanaries", job, 1)
		p.add(at+41*time.Second, victim, "resume", 0)
		p.addWrite(at+41*time.Second, user, "put", job, 2)
	},
	steps: map[string]func(*Sim, *host, Step){"canary": (*Sim).updateCanaries, "countcanaries": (*Sim).checkCanaries},
})

// updateCanaries gives st.N tasks of a job another version.
func (s *Sim) updateCanaries(h *host, st Step) {
	spec := specOf(st.Job, s.plan.Nodes, int(st.At))
	spec.Update.Canary = st.N
	s.write(h, st.String(), change.Replace(spec, api.WriteOptions{}))
}

// checkCanaries checks that only the first st.N slots of a job with canaries have containers of its current version.
func (s *Sim) checkCanaries(at *host, st Step) {
	if !at.awake() {
		return
	}
	j := at.agent.core.Table.Job(st.Job)
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if j.HasCanaries() && c.Labels.TemplateHash == j.Hash && c.Labels.Slot >= st.N {
				s.violate("unpromoted", "%s has %s in a version that is only for canaries", h.name, c.Labels.Task())
			}
		}
	}
}
