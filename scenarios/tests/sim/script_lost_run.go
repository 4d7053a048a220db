package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This script disturbs the node of a scheduled run that has started. The run may complete or fail, but must not start again.
var _ = register(Script{
	Name: "lost-run",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, checksClocks: true, batchOnce: true}
		for i := range p.Nodes {
			p.add(0, i, "ahead", 0)
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobScheduled, 1)
		p.addOf(firstRun-ahead+3*time.Second, "owner", jobScheduled, "disturb run", 15*time.Second)
	},
	steps: map[string]func(*Sim, *host, Step){
		"ahead":       func(_ *Sim, h *host, _ Step) { h.skew = ahead },
		"disturb run": (*Sim).disturbRun,
	},
})

// disturbRun hurts the host of the scheduled run, provided that all nodes know of its start. It later counts the run's containers.
func (s *Sim) disturbRun(owner *host, st Step) {
	for _, h := range s.hosts {
		if !h.ready() || !knowsOfStart(h.agent.core) {
			return
		}
	}

	st.Do = []string{"crash", "kill", "outage", "isolate"}[s.rng.IntN(4)]
	if !s.doHostFault(owner, st) {
		s.cutLinks(Step{Do: st.Do, Host: owner.index, For: st.For})
	}

	s.after(st.For, func() {
		starts := 0
		for _, h := range s.hosts {
			starts += len(h.engine.containers)
		}
		if starts > 1 {
			s.violate("again", "the run of %s has started %d times", jobScheduled, starts)
		}
	})
}

// knowsOfStart reports whether the node has a record of the scheduled run's start.
func knowsOfStart(node *core.Core) bool {
	job := node.Table.Job(jobScheduled)
	return job != nil && node.Table.Slot(job.Slot(0)).IsOnlyTry(job)
}

// lostOnlyTry reports whether a scheduled run has started, and was then interrupted or lost with its node.
func (s *Sim) lostOnlyTry(agents []*agent, j *record.Job, task *record.Assignment) bool {
	return task.IsOnlyTry(j) && (task.State == api.Failed || s.away(agents, task.Owner()))
}
