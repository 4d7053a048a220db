package sim

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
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
		if s.worked[slot] && s.destroyed == 0 {
			s.violate("again", "%s starts %s, which has ended by itself", h.name, c.Labels.Task())
		}
	case jobCorrupting:
		s.corruptingStarts++
		if s.corruptingStarts > maxCorruptingStarts {
			s.violate("again", "%s starts %s, which has failed in both forms of its job", h.name, c.Labels.Task())
		}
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

// forgetFinished is a planted bug that makes a coordinator forget that tasks have ended by themselves.
func forgetFinished(w *world.World) {
	slotsAs(w, func(a *record.Assignment) { a.NoRestart = false })
}

// alwaysAgain is a planted bug that makes a node restart tasks that have ended well.
func alwaysAgain(l *reconcile.State) {
	for name, j := range l.Jobs {
		if j.Spec.Restart.Policy == "on-failure" {
			c := *j
			c.Spec.Restart = api.Restart{Policy: "always", Attempts: c.Spec.Restart.Attempts}
			l.Jobs[name] = &c
		}
	}
}
