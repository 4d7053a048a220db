package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// runsKept is how many earlier runs of a job are remembered.
const runsKept = record.ExitedKept

// runsBefore returns the earlier runs of next, which runs old again. They have to be written together with next.
func (e *Editor) runsBefore(next, old *record.Job, now time.Time) *record.Runs {
	r := &record.Runs{Job: old.Spec.Name, Stamp: e.Writer.First(next.Stamp.Major)}
	if was := e.Index.Runs[r.Job]; was != nil && !was.Removed && was.Stamp.Major == old.Stamp.Major {
		r.Runs = slices.Clone(was.Runs)
	}
	run := record.EarlierRun{Incarnation: old.Incarnation()}
	for k, a := range e.Index.Slots[r.Job] {
		if k.Incarnation != run.Incarnation || !a.Accepted() || a.Unreadable {
			continue
		}
		ended := *a
		if !a.State.Final() {
			ended.State, ended.Reason, ended.FinishedAt = api.Stopped, "its job was started again", now
		}
		run.Tasks = append(run.Tasks, record.RunTask{Slot: k.Slot, Stamp: a.Stamp, Ended: ended})
	}
	slices.SortFunc(run.Tasks, func(a, b record.RunTask) int { return a.Slot - b.Slot })
	if !old.Timer.Waits { // else that life was no run
		r.Runs = append(r.Runs, run)
	}
	r.Runs = r.Runs[max(0, len(r.Runs)-runsKept):]
	return r
}

// forgetRuns removes the records of jobs that this node would coordinate, and that were removed since.
func (c *Core) forgetRuns(w *world.World) {
	var gone []*record.Runs
	for name, r := range c.index.Runs {
		j := c.index.Jobs[name]
		if r.Removed || !c.index.CanRead(name) || j == nil && !c.livesKnown(w) || j != nil && !j.Removed && j.Incarnation() <= int64(r.Stamp.Major) {
			continue
		}
		if c.index.AwaitsRuns(name, w.Now) {
			continue
		}
		if ranks := world.Ranks(name, record.Format, w.Nodes); len(ranks) > 0 && ranks[0] == c.cfg.ID {
			gone = append(gone, r)
		}
	}
	slices.SortFunc(gone, func(a, b *record.Runs) int { return cmp.Compare(a.Job, b.Job) })
	for _, r := range gone {
		c.put((&record.Runs{Job: r.Job, Stamp: c.writer.Next(r.Stamp), Removed: true}).Record, w.Now)
	}
}
