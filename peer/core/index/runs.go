package index

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// runsLate is how long after the write of a job a node waits for the record of its earlier runs. It allows for clocks that
// differ.
const runsLate = 2 * record.ClockLimit

// AwaitsRuns reports whether the record of the earlier runs of a job may still be on its way. It is written together with
// the job, but an award brings the job alone, and may arrive first.
func (x *Index) AwaitsRuns(job string, now time.Time) bool {
	j, r := x.Jobs[job], x.Runs[job]
	if j == nil || j.Removed || !j.Lifecycle().AtMostOnce && !j.Lifecycle().Scheduled {
		return false
	}
	return (r == nil || int64(r.Stamp.Major) < j.Incarnation()) && now.Sub(j.UpdatedAt).Abs() < runsLate
}

// IsRun reports whether that incarnation of a batch job is one of the runs that its record of earlier runs covers, or may turn
// out to be one since that record is still on its way.
func (x *Index) IsRun(job string, incarnation int64, now time.Time) bool {
	if x.AwaitsRuns(job, now) {
		return true
	}
	r := x.Runs[job]
	matches := func(run record.EarlierRun) bool { return run.Incarnation == incarnation }
	return r != nil && !r.Removed && (incarnation == int64(r.Stamp.Major) || slices.ContainsFunc(r.Runs, matches))
}

// ofRun returns the last record that slot k had in an earlier run of its job, or nil.
func (x *Index) ofRun(k record.SlotKey) *record.Assignment {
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
