package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// cleanUpOrphans cleans up the project's jobs that are no longer in the plan. A rollback stops them. A deploy removes them with --prune,
// and otherwise only reports them.
func (a *applier) cleanUpOrphans(ctx context.Context, c console.Client, orphans []string) error {
	if a.plan.purpose == toRollBack {
		return a.stopAdded(ctx, c, orphans)
	}

	orphans = slices.DeleteFunc(orphans, a.plan.isOneOffToKeep)

	// Removal must be explicit, because forgetting to pass one of the Compose files also produces orphans.
	if len(orphans) > 0 && !a.opts.Prune {
		a.observer.Observe(OrphansKept{Jobs: orphans, Flag: a.opts.pruneFlag()})
		return nil
	}
	return a.remove(ctx, c, orphans)
}

// remove removes the named jobs and waits for their tasks to exit. Their volumes are kept. It continues after an error and returns all
// errors together.
func (a *applier) remove(ctx context.Context, c console.Client, names []string) error {
	var errs console.ErrorList
	for _, name := range names {
		err := a.removeOrphan(ctx, c, name, names)
		if err == nil {
			continue
		}

		if isExitStatus(err) {
			errs = append(errs, err)
		} else {
			errs = append(errs, fmt.Errorf("cannot remove %s: %w", name, err))
		}
	}
	return errs.OrNil()
}

// removeOrphan removes one of the orphans and waits for its tasks to exit. A job that is already gone is not an error.
func (a *applier) removeOrphan(ctx context.Context, c console.Client, name string, orphans []string) error {
	before, err := progress.StatusOf(ctx, c, name)
	if err != nil {
		return ignoreJobNotFound(err)
	}

	writeCtx, cancel := context.WithTimeout(ctx, console.SlowWriteTimeout)
	defer cancel()
	written, err := RemoveJob(writeCtx, c, name, orphans, api.WriteOptions{})
	if err != nil {
		return ignoreJobNotFound(err)
	}
	a.warnOfEnded(written)

	watch := a.observer.Watch(c, name, a.opts.Timeout.Limit)
	if err := watch.UntilGone(ctx, before); err != nil {
		return err
	}
	a.observer.Observe(OrphanRemoved{Job: name})
	return nil
}

// warnOfEnded prints the node's warnings about a job that the applier has stopped or removed.
func (a *applier) warnOfEnded(written api.Written) {
	orphans := filter(a.plan.storedJobs(), func(job api.Job) bool { return !a.plan.Has(job.Name) })
	risks := filter(written.Warnings, func(warning api.Warning) bool { return warning.Code != api.WarnProjectLocked })
	preview.Warn(a.report, risks, orphans...)
}

// ignoreJobNotFound returns nil if err says that a job does not exist, and err otherwise.
func ignoreJobNotFound(err error) error {
	if api.CodeOf(err) == api.JobNotFound {
		return nil
	}
	return err
}

// isExitStatus reports whether err only carries an exit code, because the reason has already been printed.
func isExitStatus(err error) bool {
	var status exit.Status
	return errors.As(err, &status)
}

// stopAdded stops the named jobs, which were added after the release that a rollback restores. It does not remove them, because their
// containers may hold data.
func (a *applier) stopAdded(ctx context.Context, c console.Client, names []string) error {
	for _, name := range names {
		if err := a.stop(ctx, c, name, OrphanStopped{Job: name, Release: a.plan.target.Number}); err != nil {
			return err
		}
	}
	return nil
}

// stopFailing stops each of the given migration jobs that has failed. Otherwise a retry could succeed after the rollback, while the
// earlier release is running, or an alert would advise running the migration again.
func (a *applier) stopFailing(ctx context.Context, c console.Client, migrations []string) error {
	for _, name := range migrations {
		status, err := progress.StatusOf(ctx, c, name)
		if api.CodeOf(err) == api.JobNotFound {
			continue
		}
		if err != nil {
			return err
		}
		if !hasFailed(status) {
			continue
		}

		err = a.stop(ctx, c, name, MigrationStopped{Job: name})
		if err != nil && api.CodeOf(err) != api.JobNotFound {
			return err
		}
	}
	return nil
}

// hasFailed reports whether the job has failed for good, or the cluster keeps restarting it.
func hasFailed(status progress.Status) bool {
	if hasEndedForGood(status.Job) {
		return !isComplete(status.Job)
	}
	for _, task := range status.Tasks {
		if task.MayRun() && task.RecentRestarts > 0 {
			return true
		}
	}
	return status.ShouldRetry()
}

// stop stops the named job, sends the event to the observer, and waits for the job's tasks to exit.
func (a *applier) stop(ctx context.Context, c console.Client, name string, event Event) error {
	before, err := progress.StatusOf(ctx, c, name)
	if err != nil {
		return fmt.Errorf("cannot stop %s: %w", name, err)
	}
	written, err := c.Stop(ctx, name, api.WriteOptions{})
	if err != nil {
		return fmt.Errorf("cannot stop %s: %w", name, err)
	}
	a.warnOfEnded(written)

	a.observer.Observe(event)
	return a.observer.Watch(c, name, a.opts.Timeout.Limit).UntilGone(ctx, before)
}

// stopOldWriter stops an orphan (a job that is no longer in the plan) and waits for its tasks to exit. It is called before starting
// a service that writes to the same data. It fails if any of the orphan's tasks is on an unreachable node.
func (a *applier) stopOldWriter(ctx context.Context, w *progress.Waiter, orphan, service string) error {
	before, err := progress.StatusOf(ctx, w.Service, orphan)
	if err != nil {
		return fmt.Errorf("cannot stop %s: %w", orphan, err)
	}

	// A task on an unreachable node cannot be stopped, and would be a second writer.
	if err := checkReachable(before, service); err != nil {
		return err
	}

	writeCtx, cancel := context.WithTimeout(ctx, console.SlowWriteTimeout)
	defer cancel()
	if _, err = w.Service.Stop(writeCtx, orphan, api.WriteOptions{}); err != nil {
		return fmt.Errorf("cannot stop %s: %w", orphan, err)
	}

	a.observer.Observe(OldWriterStopped{Orphan: orphan, Service: service})
	watch := &progress.Job{Waiter: w, Name: orphan}
	return watch.UntilGone(ctx, before)
}

// checkReachable returns an error if a job that must be stopped has a task on an unreachable node. That task may still be writing, so the
// named service, which uses the same data, must not start.
func checkReachable(oldWriter progress.Status, service string) error {
	for _, t := range slices.Concat(oldWriter.Tasks, oldWriter.Leaving) {
		if t.State == api.Lost {
			return api.Errorf(api.NodeUnreachable,
				"cannot start %s: %s writes to the same data and may still be running on %s, which is unreachable",
				service, t.ID, t.NodeName).
				WithHint("deploy again when %s is back, or remove the node first: orch node rm %s", t.NodeName, t.NodeName)
		}
	}
	return nil
}
