package sim

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// jobFinishing is a service whose tasks do their work and end. jobCorrupting is a job whose data are corrupted by a
// version that crashes: after it, no version works.
const (
	jobFinishing  = "errand"
	jobCorrupting = "ruin"
)

// maxCorruptingStarts is how often the task of jobCorrupting may start: once to begin with, and four times in each
// version. A task can also be placed twice.
const maxCorruptingStarts = 14

// checkNoRerun checks that a task of jobFinishing does not run again after it has done its work, and that jobCorrupting
// is not tried for ever.
func (s *Sim) checkNoRerun(h *host, c *runtime.Container) {
	slot := slotOf(c.Labels)
	switch c.Labels.Job {
	case jobFinishing:
		if s.worked[slot] && s.destroyed == 0 && !s.unaware[attempt(c.Labels)] {
			s.violate("again", "%s starts %s, which has ended by itself", h.name, c.Labels.Task())
		}
	case jobCorrupting:
		s.corruptingStarts++
		if s.corruptingStarts > maxCorruptingStarts {
			s.violate("again", "%s starts %s, which has failed in both forms of its job", h.name, c.Labels.Task())
		}
	}
}

// noteFinishing follows a record of jobFinishing that a has learned or written. A node that replaces
// a silent or dead owner before it hears that the task has finished cannot know better, so its
// attempt may start.
func (s *Sim) noteFinishing(a *agent, r gossip.Record) {
	if keyOf(r).Job != jobFinishing {
		return
	}
	task, err := record.DecodeAssignment(r)
	if err != nil {
		return
	}

	hostAndSlot := a.host.name + " " + r.Key
	if task.NoRestart {
		s.heardFinished[hostAndSlot] = true
	}

	accepts := task.Owner() == a.id && task.State == api.Accepted
	if accepts && task.AuctionKind.PresumesOwnerLost() && !s.heardFinished[hostAndSlot] {
		s.unaware[attemptIn(r)] = true
	}
}

// checkFinishesOnce checks, when a task of jobFinishing has done its work, that no other instance
// has done it before. Unless an agent has died, a spare is stopped long before it can finish.
func (s *Sim) checkFinishesOnce(h *host, c *runtime.Container) {
	if c.Labels.Job != jobFinishing || !s.worked[slotOf(c.Labels)] {
		return
	}

	agentDied := slices.ContainsFunc(s.plan.Steps, func(st Step) bool {
		return st.At <= s.now && (st.Do == "crash" || st.Do == "wipe")
	})
	if !agentDied {
		s.violate("again", "%s finishes %s, whose work was already done", h.name, c.Labels.Task())
	}
}

// undone names a task of jobFinishing that has not done its work.
func (s *Sim) undone(view *core.Core) string {
	j := view.Table.Job(jobFinishing)
	if j == nil || j.Removed {
		return ""
	}
	for i := range j.Spec.Replicas {
		k := j.Slot(i)
		if !s.worked[slotOf(runtime.Labels{Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot})] {
			return "undone: " + k.String() + " has not done its work: " + stateOf(view.Table.Slot(k))
		}
	}
	return ""
}
