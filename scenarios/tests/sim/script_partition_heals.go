package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// This script divides the cluster into two or three parts, for long enough that each replaces the tasks of the others. When it
// heals, the tasks that ran all along must stay.
var _ = register(Script{
	Name: "partition-heals",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", []string{"web", jobPublished, jobStopFirst, "batchlong"}[rng.IntN(4)], 1+rng.IntN(4))
		for i := range p.Nodes {
			p.add(at+8*time.Second, i, "keep", 0)
		}
		for range 1 + rng.IntN(2) {
			p.split(at+9*time.Second, 1+rng.IntN(p.Nodes-1), time.Duration(10+rng.IntN(20))*time.Second)
		}
	},
	steps: map[string]func(*Sim, *host, Step){"keep": keepTasks},
})

// keepTasks tells the oracle that no node may stop the tasks that run on h now. A spare is left out,
// since it has to yield to its original.
func keepTasks(s *Sim, h *host, _ Step) {
	for _, c := range h.engine.containers {
		isSpare := s.spared[slotOf(c.Labels)] && c.Labels.Epoch > 1
		if c.State == runtime.Running && !isSpare {
			s.keeps[c.ID] = true
		}
	}
}

// checkNotStopped checks that a container which has ended was not stopped although keepTasks had marked it. A batch task is not needed any
// more once another instance has done its work.
func (s *Sim) checkNotStopped(h *host, c *runtime.Container) {
	if _, done := s.completed[slotOf(c.Labels)]; s.keeps[c.ID] && h.engine.ending[c.ID] && !done && !mayYieldToSpare(h, c.Labels) {
		s.violate("displaced", "%s has stopped %s, which was to stay", h.name, c.Labels.Task())
	}
}

// mayYieldToSpare reports whether the rule for flapping nodes lets h stop a task: the task has been
// replaced for at least the third time, and its spare is three seconds old.
func mayYieldToSpare(h *host, task runtime.Labels) bool {
	if h.agent == nil {
		return false
	}
	spare := h.agent.core.Table.Slot(record.SlotKey{Job: task.Job, Incarnation: task.Incarnation, Slot: task.Slot})
	if spare == nil || !spare.AuctionKind.IsSpare() {
		return false
	}

	replacements := (spare.Epoch() - task.Epoch + 1) / 2 // each reclaim takes an epoch too
	return replacements >= 3 && h.agent.now().Sub(spare.AcceptedAt) >= 3*time.Second
}
