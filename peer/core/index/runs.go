package index

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// runHistoryWait is how long a node waits for a job's run history after the job was written. It allows for clock skew.
const runHistoryWait = 2 * record.ClockLimit

// AwaitsRuns reports whether a job's run history may still be on its way to this node. The history is written together with the job, but
// the message that awards a task carries only the job, and may arrive first.
func (x *Index) AwaitsRuns(job string, now time.Time) bool {
	j, r := x.Jobs[job], x.Runs[job]
	if j == nil || j.Removed || !j.Lifecycle().AtMostOnce && !j.Lifecycle().Scheduled {
		return false
	}
	return (r == nil || int64(r.Stamp.Major) < j.Incarnation()) && now.Sub(j.UpdatedAt).Abs() < runHistoryWait
}

// IsRun reports whether an incarnation of a batch job belongs to the job's run history. It also returns true while the history may still
// be on its way.
func (x *Index) IsRun(job string, incarnation int64, now time.Time) bool {
	if x.AwaitsRuns(job, now) {
		return true
	}
	r := x.Runs[job]
	matches := func(run record.EarlierRun) bool { return run.Incarnation == incarnation }
	return r != nil && !r.Removed && (incarnation == int64(r.Stamp.Major) || slices.ContainsFunc(r.Runs, matches))
}

// slotInRunHistory looks up a slot in its job's run history, and returns the slot's final assignment, or nil.
func (x *Index) slotInRunHistory(k record.SlotKey) *record.Assignment {
	r := x.Runs[k.Job]
	if r == nil || r.Removed {
		return nil
	}

	for i := range r.Runs {
		tasks := r.Runs[i].Tasks
		at := slices.IndexFunc(tasks, func(t record.RunTask) bool { return t.Slot == k.Slot })
		if at >= 0 && r.Runs[i].Incarnation == k.Incarnation {
			return &tasks[at].Ended
		}
	}
	return nil
}
