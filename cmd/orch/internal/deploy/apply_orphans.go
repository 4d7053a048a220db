package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// endOrphans stops the orphans in a rollback, and otherwise removes them if the user has asked for that.
func (a *applier) endOrphans(ctx context.Context, c console.Client, orphans []string) error {
	if a.plan.purpose == toRollBack {
		return a.stopAdded(ctx, c, orphans)
	}

	orphans = slices.DeleteFunc(orphans, a.plan.sparesOneOff)
	if len(orphans) > 0 && !a.opts.Prune { // a forgotten file makes orphans too
		a.observer.Observe(OrphansKept{Jobs: orphans})
		return nil
	}
	return a.remove(ctx, c, orphans)
}

// remove removes the named jobs and waits until their tasks have ended. Their volumes stay.
func (a *applier) remove(ctx context.Context, c console.Client, names []string) error {
	var errs console.ErrorList
	for _, name := range names {
		before, err := progress.StatusOf(ctx, c, name)
		if err == nil {
			_, err = c.Remove(ctx, name, api.WriteOptions{})
		}
		if api.CodeOf(err) == api.JobNotFound {
			continue
		}
		if err == nil {
			j := a.observer.Watch(c, name, a.opts.Timeout.Limit)
			err = j.UntilGone(ctx, before)
		}

		if err != nil && !errors.As(err, new(exit.Status)) {
			err = fmt.Errorf("cannot remove %s: %w", name, err)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		a.observer.Observe(OrphanRemoved{Job: name})
	}
	return errs.OrNil()
}

// stopAdded stops the jobs that releases after the target of a rollback have added. They are kept, since their containers may have data.
func (a *applier) stopAdded(ctx context.Context, c console.Client, names []string) error {
	for _, name := range names {
		if err := a.stop(ctx, c, name, OrphanStopped{Job: name, Release: a.plan.target.Number}); err != nil {
			return err
		}
	}
	return nil
}

// stopFailing stops the migrations that have failed and would be tried again, since one could succeed under the earlier release.
func (a *applier) stopFailing(ctx context.Context, c console.Client, migrations []string) error {
	for _, name := range migrations {
		s, err := progress.StatusOf(ctx, c, name)
		triesAgain := slices.ContainsFunc(s.Tasks, func(t api.Task) bool { return t.MayRun() && t.Restarts > 0 })
		if err == nil && (s.ShouldRetry() || triesAgain) && !isOver(s.Job) {
			err = a.stop(ctx, c, name, MigrationStopped{Job: name})
		}
		if err != nil && api.CodeOf(err) != api.JobNotFound {
			return err
		}
	}
	return nil
}

// stop stops a job, reports that as the event stopped, and waits until its tasks have ended.
func (a *applier) stop(ctx context.Context, c console.Client, name string, stopped Event) error {
	asking, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	before, err := progress.StatusOf(asking, c, name)
	if err == nil {
		_, err = c.Stop(asking, name, api.WriteOptions{})
	}
	if err != nil {
		return fmt.Errorf("cannot stop %s: %w", name, err)
	}

	a.observer.Observe(stopped)
	return a.observer.Watch(c, name, a.opts.Timeout.Limit).UntilGone(ctx, before)
}

// stopFirst stops the job orphan, which writes to the data of the service that is about to start, and waits until its tasks have
// ended. It fails if one of them is on a node that does not answer.
func (a *applier) stopFirst(ctx context.Context, w *progress.Waiter, orphan, service string) error {
	before, err := progress.StatusOf(ctx, w.Service, orphan)
	if err != nil {
		return fmt.Errorf("cannot stop %s: %w", orphan, err)
	}

	// A task on an unreachable node cannot be stopped, and would be a second writer.
	if err := checkReachable(before, service); err != nil {
		return err
	}

	if _, err = w.Service.Stop(ctx, orphan, api.WriteOptions{}); err != nil {
		return fmt.Errorf("cannot stop %s: %w", orphan, err)
	}

	a.observer.Observe(OldWriterStopped{Orphan: orphan, Service: service})
	return (&progress.Job{Waiter: w, Name: orphan}).UntilGone(ctx, before)
}

// checkReachable fails if a task of a job, whose data service is about to write to, is on a node that does not answer.
func checkReachable(before progress.Status, service string) error {
	for _, t := range slices.Concat(before.Tasks, before.Leaving) {
		if t.State == api.Lost {
			return api.Errorf(api.NodeUnreachable,
				"cannot start %s: %s writes to the same data and may still be running on %s, which is unreachable",
				service, t.ID, t.NodeName).
				WithHint("deploy again when %s is back, or remove the node first: orch node rm %s", t.NodeName, t.NodeName)
		}
	}
	return nil
}
