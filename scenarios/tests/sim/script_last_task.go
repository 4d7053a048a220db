package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This script fills the cluster, and then has a task preempt either the only task of one service or two of another.
var _ = register(Script{
	Name: "last-task",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		quietQueue(p, rng)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobMail, 1)
		p.addWrite(at+3*time.Second, rng.IntN(p.Nodes), "submit", "web", 5*p.Nodes-2)
		p.addWrite(at+15*time.Second, rng.IntN(p.Nodes), "submit", jobUrgent, 1)
		p.Steps = append(p.Steps, Step{At: at + 30*time.Second, Do: "spared", Peer: -1, Job: jobMail})
		p.addWrite(chaosEnds-time.Second, rng.IntN(p.Nodes), "scale", "web", 1)
	},
	steps: map[string]func(*Sim, *host, Step){
		"spared": func(s *Sim, _ *host, st Step) {
			if s.startsOf[st.Job] != 1 || !s.runsAny(func(l runtime.Labels) bool { return l.Job == st.Job }) {
				s.violate("last-task", "the only task of %s was preempted, although another service has several", st.Job)
			}
		},
	},
})
