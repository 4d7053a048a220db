package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/deploys"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// runGrace is how late a scheduled run may start. If the coordinator does not respond, another node takes over within this time.
const runGrace = time.Minute

// An Event is a past occurrence with an alert that a user can dismiss. A node becoming the only relay is also treated as an event, because
// that setup may be intentional.
type Event struct {
	Alert api.Alert
	Key   record.DismissalKey
	At    int64 // distinguishes events with the same key, and is identical on all nodes; see [record.Dismissal]
}

// Events lists the past events that no user has dismissed, such as failovers, crashes, rollbacks and failed runs. The result is unordered.
func Events(in Input) []Event {
	w := in.World
	out := slices.Concat(foundData(in), leftData(in), failovers(w), onlyRelays(in), crashes(in))
	add := func(a api.Alert, name string, at time.Time) {
		out = append(out, Event{a, record.DismissalKey{Kind: a.Kind, Name: name}, at.UnixMilli()})
	}

	// Add rollbacks, and runs that failed or were missed.
	for name, j := range w.Index.Jobs {
		if !isActive(j) {
			continue
		}

		if j.Rollback != nil && !deploys.Of(w, j.Spec.Project()).HasConfirmed(j) {
			message := reason.New(reason.UpdateRolledBack, name, j.Rollback.From)
			add(newJobAlert(api.AlertRolledBack, j, j.UpdatedAt, message, reason.RunHistory), name, j.UpdatedAt)
		}

		if !isRun(j) {
			continue
		}
		if failed := failedTask(w, j); failed != nil {
			add(failedRunAlert(j, failed), name, time.UnixMilli(failed.Key.Incarnation))
		} else if at := unfinishedRun(w, j); !at.IsZero() {
			add(newJobAlert(api.AlertRunFailed, j, at, reason.New(reason.RunsUnfinished, name), reason.RunTasks), name, at)
		}
		if a, at := missedRun(w, j); !at.IsZero() {
			add(a, name, at)
		}
	}

	// Add volumes that preserve set-aside data, unless a job has started to use them.
	for name, records := range w.Index.Volumes {
		if v := records[0]; v.Aside != nil && v.Aside.Filled && !isMounted(w, name) {
			a := setAsideAlert(w, v)
			add(a, name, a.Since)
		}
	}

	for i := range out {
		out[i].Alert.Dismissible = true
	}
	return slices.DeleteFunc(out, func(e Event) bool { return w.Index.IsDismissed(e.Key, e.At) })
}

// isRun reports whether the job is scheduled or runs at most once. A task failure in such a job is reported as a past event rather than as
// an ongoing problem.
func isRun(j *record.Job) bool { return j.Lifecycle().Scheduled || j.Lifecycle().AtMostOnce }

// hasFailed reports whether a task of a batch run has failed, in this attempt or an earlier one, and has not completed since. A task that
// runs at most once also counts as failed if its node is lost.
func hasFailed(w *world.World, j *record.Job, a *record.Assignment) bool {
	if a.Key.Incarnation == j.Incarnation() && j.Lifecycle().AtMostOnce && !a.State.Final() {
		return w.Condition(j, a.Key) == world.Spent
	}
	return a.State == api.Failed || a.Failures > 0 && a.State != api.Complete
}

// earlierRuns returns the job's recorded runs before the current run, oldest first. It returns nil if the current run has succeeded.
func earlierRuns(w *world.World, j *record.Job) []record.EarlierRun {
	r := w.Index.Runs[j.Spec.Name]
	if r == nil || r.Removed {
		return nil
	}

	// The history does not match if the job was recreated or the updated record has not arrived yet.
	if int64(r.Stamp.Major) != j.Incarnation() {
		return nil
	}

	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a == nil || a.State != api.Complete {
			return r.Runs
		}
	}
	return nil
}

// isGood reports whether all tasks of an earlier run have completed.
func isGood(run record.EarlierRun) bool {
	return len(run.Tasks) > 0 && !slices.ContainsFunc(run.Tasks, func(t record.RunTask) bool { return t.Ended.State != api.Complete })
}

// failedTask returns a failed task from the job's most recent failed run. It returns nil if no run has failed or a later run has succeeded.
func failedTask(w *world.World, j *record.Job) *record.Assignment {
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && hasFailed(w, j, a) {
			return a
		}
	}

	for _, run := range slices.Backward(earlierRuns(w, j)) {
		if isGood(run) {
			break
		}
		for i := range run.Tasks {
			if a := &run.Tasks[i].Ended; hasFailed(w, j, a) {
				return a
			}
		}
	}
	return nil
}

// failedRunAlert builds the alert for a failed run of the job, given the assignment that failed.
func failedRunAlert(j *record.Job, a *record.Assignment) api.Alert {
	// Suggest the logs only if the task ran and exited. A lost node cannot provide logs.
	command := reason.RunTasks
	if (a.Crashes.Ran || !a.StartedAt.IsZero()) && (a.State.Final() || a.Failures > 0) {
		command = reason.RunLogs
	}

	code := reason.RunFailed
	if a.ReasonKind == reason.KindTimeLimit {
		code = reason.RunTooLong
	}

	message := reason.New(code, j.Spec.Name, timestamp(time.UnixMilli(a.Key.Incarnation)))
	if code == reason.RunFailed {
		message = withExit(message, a.Crashes)
	}

	alert := newJobAlert(api.AlertRunFailed, j, cmp.Or(a.Crashes.First, a.FinishedAt), message, command)
	alert.Task = a.Key.String()
	return alert
}

// missedRun returns an alert if a scheduled run of the job is overdue, was skipped, or was never placed on a node. It also returns when the
// latest missed run was due, or the zero time if no run was missed.
func missedRun(w *world.World, j *record.Job) (a api.Alert, due time.Time) {
	if !j.Lifecycle().Scheduled {
		return a, due
	}
	alert := func(code reason.Code, since, due time.Time, command string) (api.Alert, time.Time) {
		return newJobAlert(api.AlertRunMissed, j, since, reason.New(code, j.Spec.Name, timestamp(due)), command), due
	}

	if late := w.Now.Add(-runGrace); !j.Due.IsZero() && j.Due.Before(late) && w.Clock.Usable() {
		a, due = alert(reason.RunOverdue, j.Due, j.Schedule.Last(j.Due, late), reason.RunInspect)
		if lacksAwarder(w, j) {
			a.Message = reason.New(reason.RunAwaitsAwarder, j.Spec.Name, timestamp(due), w.NameOf(j.Awarder.Node)).String()
		}
		return a, due
	}

	runs := earlierRuns(w, j)
	if skipped := j.Timer.Skipped; !skipped.IsZero() {
		return alert(reason.RunOverlaps, skipped, skipped, reason.RunTasks)
	}

	// If the previous run has no tasks, no node accepted it.
	if len(runs) > 0 && len(runs[len(runs)-1].Tasks) == 0 {
		due := time.UnixMilli(runs[len(runs)-1].Incarnation)
		return alert(reason.RunUnplaced, time.UnixMilli(j.Incarnation()), due, reason.RunExplain)
	}
	return a, due
}

// isMounted reports whether some job mounts the named volume.
func isMounted(w *world.World, volume string) bool {
	for _, j := range w.Index.Jobs {
		if !j.Removed && len(j.Spec.Volumes) > 0 && j.Spec.Mounts(volume) {
			return true
		}
	}
	return false
}

// setAsideAlert builds the alert for a volume that preserves data set aside from another volume.
func setAsideAlert(w *world.World, v *record.Volume) api.Alert {
	name, node := v.Key.Name, w.NameOf(w.NodeOfVolume(v))
	return api.Alert{
		ID: ID(api.AlertDataSetAside, name), Kind: api.AlertDataSetAside, About: "volume " + name, Volume: name, Node: node,
		Since:   time.UnixMilli(int64(v.Stamp.Major)),
		Message: reason.New(reason.HoldsSetAsideData, name, node, v.Aside.Volume).String(), Command: fmt.Sprintf(reason.RunVolumesOnNode, node),
	}
}

// lacksAwarder reports whether a scheduled at-most-once job is blocked because its awarder, the only node that may start its runs, is
// unreachable.
func lacksAwarder(w *world.World, j *record.Job) bool {
	kind := j.Lifecycle()
	return kind.Scheduled && kind.AtMostOnce && w.AwarderRemains(j) && !w.Node(j.Awarder.Node).Up()
}
