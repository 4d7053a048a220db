package alerts

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Watchlist has the jobs that may need attention. Most jobs are quiet, and are examined again only
// when their records or nodes change. The zero value is ready to use.
type Watchlist struct {
	watch world.JobWatch
}

// next returns the existing jobs that have changed, are not quiet or are being audited, sorted by
// name. The result is never nil.
func (l *Watchlist) next(w *world.World) []*record.Job {
	names, _ := l.watch.Next(w)

	jobs := make([]*record.Job, 0, len(names))
	for _, name := range names {
		job := w.Index.Job(name)
		if job == nil || job.Removed {
			continue
		}

		jobs = append(jobs, job)
		if !isQuiet(w, job) {
			l.watch.Keep(name)
		}
	}
	return jobs
}

// Narrow returns an input with the same alerts, for which the quiet jobs are not examined.
func (l *Watchlist) Narrow(in Input) Input {
	in.watched = l.next(in.World)
	return in
}

// jobs returns the jobs that may have an alert, sorted by name.
func (in Input) jobs() []*record.Job {
	if in.watched != nil {
		return in.watched
	}
	return in.World.CurrentJobs()
}

// isQuiet reports whether the job has no alert, and cannot get one until its records or the nodes of
// its tasks change. An alert that depends on anything else, such as the time, needs a case here.
func isQuiet(w *world.World, job *record.Job) bool {
	if !isActive(job) {
		return true
	}
	if job.Lifecycle().Global || job.Lifecycle().Scheduled || !job.Spec.Autoscale.IsZero() {
		return false
	}
	if job.HasCanaries() || job.Rollback != nil || job.IsDuplicate || lostChange(w, job) != nil {
		return false
	}

	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		if task == nil {
			return false
		}
		if task.State != api.Complete && !runsQuietly(w, job, task) {
			return false
		}
	}
	return true
}

// runsQuietly reports whether a task works, and has had no recent trouble.
func runsQuietly(w *world.World, job *record.Job, task *record.Assignment) bool {
	if job.Lifecycle().AtMostOnce || !task.Good() || task.Paused() || !task.IsUpToDate(job) {
		return false
	}

	node := w.Node(task.Owner())
	if !node.IsSound() || !node.IsMember() || !w.MeetsConstraints(node, job) {
		return false
	}
	if closedIngressPort(job, task) != nil || domainWithClosedPort(job, task) != nil {
		return false
	}

	hasPastTrouble := crashesOccasionally(w, job, task) || task.Preemptions.RecentCount(w.Now) > 0
	return !hasPastTrouble && task.Writers.Kind != reason.KindSecondWriter && problemOf(w, job, task.Key) == nil
}
