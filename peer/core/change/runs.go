package change

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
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
