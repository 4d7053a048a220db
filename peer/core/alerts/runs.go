package alerts

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A run is slow once it exceeds the longest recorded successful run both by a factor of slowFactor and by slowMargin.
const (
	slowFactor = 3
	slowMargin = 15 * time.Minute
)

// minUnfinished is the number of consecutive unfinished runs that raises an alert. A user may have stopped one or two on purpose.
const minUnfinished = 3

// slowRunAlerts returns an alert if the current run of a scheduled job is taking much longer than usual. It ignores jobs with an explicit
// time limit, and jobs that have skipped a run, which already have an alert.
func slowRunAlerts(w *world.World, j *record.Job) []api.Alert {
	if !j.Lifecycle().Scheduled || j.Spec.TimeLimit > 0 || !j.Timer.Skipped.IsZero() {
		return nil
	}

	usual := longestGoodRun(w, j)
	if usual == 0 {
		return nil
	}

	limit := max(slowFactor*usual, usual+slowMargin)
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))
		if a == nil || a.State != api.Running || a.StartedAt.IsZero() || w.Now.Sub(a.StartedAt) < limit {
			continue
		}
		message := reason.New(reason.RunSlow, j.Spec.Name, timestamp(a.StartedAt), usual.Round(time.Second))
		alert := newJobAlert(api.AlertRunSlow, j, a.StartedAt.Add(limit), message, reason.RunLogs)
		alert.Task = a.Key.String()
		return []api.Alert{alert}
	}
	return nil
}

// longestGoodRun returns the longest duration of a completed task in the job's earlier runs. The result is at least one second, or 0 if no
// task has completed.
func longestGoodRun(w *world.World, j *record.Job) (longest time.Duration) {
	for _, run := range earlierRuns(w, j) {
		for _, t := range run.Tasks {
			if t.Ended.State == api.Complete && !t.Ended.StartedAt.IsZero() {
				longest = max(longest, time.Second, t.Ended.FinishedAt.Sub(t.Ended.StartedAt))
			}
		}
	}
	return longest
}

// unfinishedRun detects a job whose runs never finish. It returns the start time of the previous run if that run was placed, at least
// minUnfinished runs are recorded, and none of them succeeded. Otherwise it returns the zero time.
func unfinishedRun(w *world.World, j *record.Job) time.Time {
	runs := earlierRuns(w, j)
	if len(runs) < minUnfinished || slices.ContainsFunc(runs, isGood) || len(runs[len(runs)-1].Tasks) == 0 {
		return time.Time{}
	}
	return time.UnixMilli(runs[len(runs)-1].Incarnation)
}
