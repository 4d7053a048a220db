package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// This script divides the cluster before the run of a job is due. Both sides must make the same run. A user may
// change the job on one side meanwhile, and that must count in the end.
var _ = register(Script{
	Name: "schedule-in-partition",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, checksClocks: true}
		p.Nodes = max(p.Nodes, 4)
		for i := range p.Nodes {
			p.add(0, i, "ahead", 0)
		}
		count := 1 + rng.IntN(2)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobScheduled, count)
		due := firstRun - ahead
		p.split(due-time.Duration(8+rng.IntN(10))*time.Second, 1+rng.IntN(p.Nodes-1), 28*time.Second)
		if do := []string{"", "put", "stop", "remove"}[rng.IntN(4)]; do != "" {
			p.addWrite(due+time.Duration(rng.IntN(16)-8)*time.Second, rng.IntN(p.Nodes), do, jobScheduled, count)
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"ahead": func(_ *Sim, h *host, _ Step) { h.skew = ahead },
	},
})

// jobScheduled runs once a year, at firstRun of the clocks of the script.
const (
	jobScheduled = "batchtimed"
	firstRun     = time.Minute
	ahead        = 20 * time.Second // how much the clocks of the script are ahead, so that the run falls into the chaos
)

// checkRun checks that a container belongs to the run that was due. One of two nodes may go by a wrong clock.
func (s *Sim) checkRun(h *host, c *runtime.Container) {
	if c.Labels.Job == jobScheduled && s.plan.Nodes > 2 && c.Labels.Incarnation != epoch.Add(firstRun).UnixMilli() {
		s.violate("rerun", "%s starts %s for the run %s, which was never due",
			h.name, c.Labels.Task(), time.UnixMilli(c.Labels.Incarnation).UTC())
	}
}

// missedSchedule says that jobScheduled has not run, or is not as a user has written it last, or returns "".
func (s *Sim) missedSchedule(view *core.Core) string {
	j := view.Table.Job(jobScheduled)
	last := s.wrote[record.JobKey(jobScheduled)]
	switch {
	case j == nil || j.Removed:
		return ""
	case j.Stamp != last && j.Timer.BasedOn != last:
		return "overruled: a run of " + jobScheduled + " does not follow what a person wrote last"
	case j.Timer.AwaitsFirstRun && !j.Stopped:
		return "unrun: " + jobScheduled + " has not run"
	}
	return ""
}
