package sim

import (
	"math/rand/v2"
	"time"
)

// This script cuts off fewer than half of the hosts, before the run of a job is due. They learn of the others' deaths one by one, and
// of their return too. They must not repeat a worker, a batch task or the run, even if an agent restarts. A new job must start.
var _ = register(Script{
	Name: "minority-cut-off",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, checksClocks: true}
		p.overtime = 100 * time.Second
		for i := range p.Nodes {
			p.add(0, i, "ahead", 0)
		}
		p.add(time.Second, 0, "upgrade", time.Second) // the first agent has started before its clock was set
		for _, job := range []string{"web", "api", "batchlong", jobScheduled} {
			p.addWrite(at, rng.IntN(p.Nodes), "submit", job, 1)
		}

		cut := minority{hosts: 1 + rng.IntN((p.Nodes-1)/2), newJob: "roll"}
		cut.from = firstRun - ahead - time.Duration(1+rng.IntN(15))*time.Second
		cut.until = cut.from + time.Duration(30+rng.IntN(80))*time.Second
		p.minority = cut
		p.split(cut.from, cut.hosts, cut.until-cut.from)

		// Gossip reports the death of a worker's host early, and its return late.
		p.addOf(cut.from+time.Second, "owner", "api", "miss", detection)
		p.addOf(cut.until-time.Second, "owner", "api", "miss", 15*time.Second)

		p.addWrite(cut.from+time.Duration(1+rng.IntN(10))*time.Second, 0, "submit", cut.newJob, 1)
		p.addWrite(cut.from+28*time.Second, 0, "expect", cut.newJob, 1)
		if rng.IntN(3) == 0 {
			p.add(cut.from+29*time.Second, 0, "upgrade", time.Second)
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"ahead":  func(_ *Sim, h *host, _ Step) { h.skew = ahead },
		"expect": expectRunning,
		"miss": func(s *Sim, h *host, st Step) {
			for _, o := range s.hosts[:s.plan.minority.hosts] {
				if o.agent != nil && h.index >= s.plan.minority.hosts {
					o.agent.wrong[h.id] = s.now + st.For
				}
			}
		},
	},
})

// A minority is the smaller side of a partition: the first hosts of a plan.
type minority struct {
	hosts       int
	from, until time.Duration
	newJob      string // the job that is submitted there during the partition
}

// expectRunning checks that a task of the step's job runs on a host that h reaches.
func expectRunning(s *Sim, h *host, st Step) {
	for _, o := range s.hosts {
		for _, c := range o.engine.containers {
			if c.Labels.Job == st.Job && o.runs(c) && (o == h || s.linked(h, o)) {
				return
			}
		}
	}
	s.violate("unserved", "no task of %s runs within reach of %s", st.Job, h.name)
}
