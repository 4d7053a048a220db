package sim

import (
	"math/rand/v2"
	"regexp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// The jobs with a priority.
const (
	jobUrgent  = "urgent"  // its tasks are twice as large as others, and have to run however full the cluster is
	jobNoImage = "noimage" // no node can fetch its image
)

// preemptionEnds is how long after the last fault a task may still be preempted.
const preemptionEnds = 30 * time.Second

// This script fills the cluster, and then submits jobs with a priority. The agent that preempts may die at that moment, and later nodes
// crash, drain or are cut off.
var _ = register(Script{
	Name: "priorities",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3 + rng.IntN(2)
		p.promises = promises{noCrashes: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", []string{"api", "freeze"}[rng.IntN(2)], p.Nodes)
		p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "submit", "web", 4*p.Nodes+1)
		at += 10 * time.Second
		if rng.IntN(2) == 0 {
			p.add(at, 0, []string{"killacceptor", "cutacceptor"}[rng.IntN(2)], 3*time.Second)
		}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobUrgent, 2)
		if rng.IntN(3) == 0 {
			p.addWrite(chaosEnds-20*time.Second, rng.IntN(p.Nodes), "submit", jobNoImage, 1) // late, since its retries grow rare
		}
		faults := []string{"upgrade", "reboot", "crash", "isolate", "drain", "pause"}
		for i := range 3 {
			at += time.Duration(1+rng.IntN(1500+5000*i)) * time.Millisecond
			p.add(at, rng.IntN(p.Nodes), faults[rng.IntN(len(faults))], time.Duration(1+rng.IntN(15))*time.Second)
		}
	},
})

// preemptor finds the job in the reason of a preempted task.
var preemptor = regexp.MustCompile(` for (\w+)\.\d+`)

// checkPreempted checks the record of a slot that its owner writes, if that says that the task is preempted.
func (s *Sim) checkPreempted(a *agent, r gossip.Record) {
	k, err := record.ParseSlotKey(r.Key)
	victim := a.core.Table.Slot(k)
	if err != nil || victim == nil || !victim.Preempted() {
		return
	}
	s.note("preempted", k.String(), victim.Reason)
	by := preemptor.FindStringSubmatch(victim.Reason)
	switch {
	case by == nil || specOf(by[1], 1, 0).Priority <= specOf(k.Job, 1, 0).Priority:
		s.violate("outranked", "%s is %s", k, victim.Reason)
	case s.now > chaosEnds+preemptionEnds:
		s.violate("preempting", "%s after the last fault, %s is %s", s.now-chaosEnds, k, victim.Reason)
	}
}

// prioritySpec gives j the priority that belongs to its name.
func prioritySpec(j *api.Job) {
	switch j.Name {
	case jobUrgent:
		j.Priority = 10
		j.Resources.CPUs *= 2
	case jobNoImage:
		j.Priority = 5
	}
}
