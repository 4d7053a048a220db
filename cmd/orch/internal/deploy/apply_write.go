package deploy

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// write stores the service's job in the cluster, and restarts the job if it was stopped, has exited permanently or has failed. It sets
// s.changed, prepares the watcher for the rollout, and returns the template hashes of the running tasks that must be replaced.
func (a *applier) write(ctx context.Context, c console.Client, s *rollout, watch *progress.Job) (oldTemplates map[string]bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	var before progress.Status
	_, exists := a.plan.stored[s.Job.Name]
	if exists {
		before, err = progress.StatusOf(ctx, c, s.Job.Name)
		if err != nil {
			return nil, err
		}
		watch.After(before)
	}

	if a.rolledBackAfterSecretChange(before.Job) {
		watch.Before = before.Job.RolledBack.From // lets the watcher report the rollback
		return nil, nil
	}

	s.KeepReservation(a.plan.stored[s.Job.Name])
	startedAt := watch.Now()
	opts := a.plan.writeOptions(s.Job)
	opts.IfMatch = cmp.Or(s.etag, opts.IfMatch) // s.etag is set if the job was stopped for a pre_start step
	w, err := a.plan.ports.put(ctx, c, a.plan.withDomainsKept(s.Job), opts)
	if err == nil {
		err = a.checkSecretVersions(s.Job, w.Job)
	}
	if err != nil {
		return nil, err
	}

	// Handing a port or a domain to another service counts as a change, although that is a separate write.
	s.changed = !exists || w.Job.ETag != before.Job.ETag || a.plan.ports.releasedPort(s.Job.Name) || len(a.plan.movedDomains(s.Job.Name)) > 0
	watch.Retried = a.mayRetry(s.Job) && w.Job.Template == before.Job.Template && before.ShouldRetry()
	a.notes.forgetPull(w.Job)
	w, err = a.restartIfDue(ctx, c, s, before, w, watch)
	if err != nil {
		return nil, err
	}

	if s.changed {
		watch.Stored(w, watch.Now().Sub(startedAt))
	}

	watch.Timeout = a.opts.Timeout.ForRollout(w.Job)
	if !exists || w.Job.Type == api.BatchJob {
		return nil, nil
	}

	// Every template but the new one is outdated, including those of tasks that were stopped for pre_start.
	oldTemplates = before.Templates()
	maps.Copy(oldTemplates, s.replaces)
	delete(oldTemplates, w.Job.Template)

	// A changed secret can replace tasks even if the write itself changed nothing.
	s.changed = s.changed || len(oldTemplates) > 0 || a.plan.followed[s.Job.Name]
	return oldTemplates, nil
}

// restartIfDue restarts a job that was just written if the write alone will not start the desired tasks. That applies to a job that is
// down, a failed job that is retried, and an unchanged job whose tasks must be recreated. It returns the result of the restart, or the
// original write if there was no restart.
func (a *applier) restartIfDue(ctx context.Context, c console.Client, s *rollout, oldStatus progress.Status, written api.Written,
	watch *progress.Job) (api.Written, error) {
	if oldStatus.Job.Name == "" { // the job is new
		return written, nil
	}

	if watch.Retried || s.needsRestart(oldStatus, written.Job) {
		s.changed = true
		if a.plan.purpose == toRollBack && written.Job.Schedule != "" { // a rollback resumes the schedule without starting a run
			return c.Restart(ctx, written.Job.Name, api.WriteOptions{NoRun: true})
		}
		return restartJob(ctx, c, written.Job, watch.Retried)
	}

	// Recreating tasks requires a restart only if the template is unchanged. A new template replaces them anyway.
	if !a.plan.recreates(s.Service) || written.Job.Template != oldStatus.Job.Template {
		return written, nil
	}
	if written.Job.Update.Canary > 0 {
		a.observer.Observe(RecreateSkipped{Job: written.Job.Name})
		return written, nil
	}

	s.changed = true
	return c.Restart(ctx, written.Job.Name, api.WriteOptions{IfMatch: written.Job.ETag})
}

// needsRestart reports whether the service's job needs an explicit restart after being written. It does if it was stopped, or if it had
// exited permanently, is unchanged and has no schedule.
func (s *rollout) needsRestart(oldStatus progress.Status, written api.Job) bool {
	if written.ID != oldStatus.Job.ID && written.Schedule == "" {
		return false // changing a batch job creates a new run, which is not stopped
	}
	return oldStatus.Stopped() || isOver(oldStatus.Job) && !s.changed && s.Job.Schedule == ""
}

// restartJob restarts a job. When a batch job is retried, it is stopped first, so that the restart does not repeat its completed tasks.
func restartJob(ctx context.Context, c console.Client, job api.Job, isRetry bool) (api.Written, error) {
	if isRetry && job.Type == api.BatchJob {
		if w, err := c.Stop(ctx, job.Name, api.WriteOptions{}); err != nil {
			return w, err
		}
	}
	return c.Restart(ctx, job.Name, api.WriteOptions{})
}

// mayRetry reports whether the job may be restarted if it has failed. That applies to every existing job, except that a rollback does not
// repeat a scheduled run.
func (a *applier) mayRetry(job api.Job) bool {
	_, exists := a.plan.stored[job.Name]
	return exists && (a.plan.purpose != toRollBack || job.Schedule == "")
}

// checkSecretVersions verifies that the job as stored by the cluster uses the secret versions that this deploy uploaded. A mismatch means
// that the secret was changed concurrently.
func (a *applier) checkSecretVersions(requested, stored api.Job) error {
	for _, f := range requested.Spec().Secrets {
		uploaded := f.Version != "" && slices.ContainsFunc(a.plan.Values, func(v compose.Value) bool { return v.Name == f.Secret })
		if uploaded && !slices.Contains(stored.Secrets, f) {
			return api.Errorf(api.Stale,
				"%s differs from the uploaded version, because secret %s changed during the deploy", f.Path, f.Secret).
				WithHint("to upload it again, run: orch deploy")
		}
	}
	return nil
}

// rolledBackAfterSecretChange reports whether the job picked up new files from [valueSender.setSecrets] and was rolled back automatically
// before the deploy could write it. It always returns false with --detach.
func (a *applier) rolledBackAfterSecretChange(job api.Job) bool {
	return job.RolledBack != nil && a.plan.followed[job.Name] && !a.opts.Detach
}
