package alerts

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A run is slow once it has taken slowFactor times as long as the longest good one that is remembered, and slowMargin longer.
const (
	slowFactor = 3
	slowMargin = 15 * time.Minute
)

// minUnfinished is how many runs in a row may be cut short before that is an alert. A user may have stopped one or two.
const minUnfinished = 3

// aboutSlowRun returns the alert that the current run of j seems to hang, or nothing. A job with a time limit has said how long it may
// take, and one that has skipped a run has an alert for that.
func aboutSlowRun(w *world.World, j *record.Job) []api.Alert {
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
		alert := ofJob(api.AlertRunSlow, j, a.StartedAt.Add(limit), message, reason.RunLogs)
		alert.Task = a.Key.String()
		return []api.Alert{alert}
	}
	return nil
}

// longestGoodRun returns the longest time that a task of an earlier run of j took to complete, at least a second, or 0 if none has.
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

// unfinishedRun returns the start time of the previous run of j, if that run was placed and none of the remembered runs succeeded.
// Otherwise it returns zero.
func unfinishedRun(w *world.World, j *record.Job) time.Time {
	runs := earlierRuns(w, j)
	if len(runs) < minUnfinished || slices.ContainsFunc(runs, isGood) || len(runs[len(runs)-1].Tasks) == 0 {
		return time.Time{}
	}
	return time.UnixMilli(runs[len(runs)-1].Incarnation)
}
