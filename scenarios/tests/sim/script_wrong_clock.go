package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// This script starts the coordinator of a job with a schedule with a wrong clock, before the run is due. Among three nodes or
// more, no run may begin early. One of two nodes does begin one, and its clock is then set right. Either way, the run that is
// due has to be made in time.
var _ = register(Script{
	Name: "wrong-clock",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		const year = 366*24 + 10 // hours
		p.noise = noise{}
		p.promises = promises{noCrashes: true, checksClocks: true}
		p.retention = 24 * time.Hour
		misset := Step{At: at + 2*time.Second, Do: "misset", Of: "coordinator", Job: jobScheduled, Peer: -1, N: year, For: 12 * time.Second}
		if rng.IntN(3) == 0 {
			p.Nodes = 2
		} else {
			misset.N = []int{10, -10, year, -year}[rng.IntN(4)]
			if rng.IntN(2) == 0 {
				misset.For = chaosEnds - misset.At - time.Second
			}
		}
		for i := range p.Nodes {
			p.add(0, i, "ahead", 0)
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobScheduled, 1)
		p.Steps = append(p.Steps, misset)
		p.add(firstRun-ahead-time.Second, 0, "not yet", 0)
		p.add(firstRun-ahead+15*time.Second, 0, "by now", 0)
	},
	steps: map[string]func(*Sim, *host, Step){
		"ahead": func(_ *Sim, h *host, _ Step) {
			h.skew = ahead
			if h.agent != nil {
				h.agent.skew = ahead
			}
		},
		"misset": func(s *Sim, h *host, st Step) { // by N hours
			h.bootWith(ahead + time.Duration(st.N)*time.Hour)
			s.after(st.For, func() { h.bootWith(ahead) })
		},
		"not yet": func(s *Sim, _ *host, _ Step) {
			if j := s.latest(jobScheduled); j != nil && !j.Timer.AwaitsFirstRun && s.plan.Nodes > 2 {
				s.violate("early", "the run of %s has begun before it was due", jobScheduled)
			}
		},
		"by now": func(s *Sim, _ *host, _ Step) {
			if j := s.latest(jobScheduled); j != nil && !j.RunAt().Equal(epoch.Add(firstRun)) {
				s.violate("unrun", "the run of %s is overdue, and its timer counts from %s", jobScheduled, j.RunAt())
			}
		},
	},
})

// bootWith starts the agent again, with a clock that is off by skew.
func (h *host) bootWith(skew time.Duration) {
	h.kill()
	h.skew = skew
	h.boot()
}

// compareClocks tells the core how far the clocks of the nodes that answer are ahead, if it wants to know.
func (a *agent) compareClocks() {
	if !a.core.Clock.ComparisonDue(a.now()) {
		return
	}
	var others []time.Duration
	for _, id := range a.core.Peers.Alive() {
		if o := a.sim.byID[api.NodeID(id)]; o != nil && o.awake() && a.sim.linked(a.host, o) {
			others = append(others, o.agent.skew-a.skew)
		}
	}
	a.core.Clock.SetComparison(others, a.now())
}
