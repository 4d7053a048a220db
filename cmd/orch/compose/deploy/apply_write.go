package deploy

import (
	"context"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// write stores the service's job in the cluster, restarts it if necessary, and prepares the watcher for the rollout. It
// returns the versions (template hashes) of the running tasks that must be replaced.
func (a *applier) write(ctx context.Context, c console.Client, s *rollout, watch *progress.Job) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	var before progress.Status
	_, exists := a.plan.stored[s.Job.Name]
	if exists {
		var err error
		before, err = progress.StatusOf(ctx, c, s.Job.Name)
		if err != nil {
			return nil, err
		}
		watch.After(before)
	}

	job, err := a.storeAndStart(ctx, c, s, before, watch)
	if err != nil {
		return nil, err
	}
	watch.Timeout = a.opts.Timeout.ForRollout(job)
	if !exists || job.Type == api.BatchJob {
		return nil, nil // there are no tasks to replace
	}

	// A changed secret can replace tasks even if the write itself changed nothing.
	outdated := s.outdatedTemplates(before, job)
	if len(outdated) > 0 {
		s.changed = true
	}
	return outdated, nil
}

// outdatedTemplates returns the template hashes of the service's earlier tasks, except that of the new job. Tasks that
// were stopped for pre_start are included.
func (s *rollout) outdatedTemplates(before progress.Status, newJob api.Job) map[string]bool {
	templates := before.Templates()
	maps.Copy(templates, s.oldTemplates)
	delete(templates, newJob.Template)
	return templates
}

// storeAndStart writes the service's job to the cluster, restarts it if necessary, and returns the stored job. It sets
// s.changed if either action had an effect. The before argument is the job's status prior to the write.
func (a *applier) storeAndStart(ctx context.Context, c console.Client, s *rollout, before progress.Status,
	watch *progress.Job) (api.Job, error) {
	s.KeepReservation(a.plan.stored[s.Job.Name])
	startedAt := watch.Now()
	written, err := a.put(ctx, c, s)
	if err != nil {
		return api.Job{}, err
	}

	s.changed = a.hasChanged(s.Job.Name, before.Job, written.Job)
	a.notes.forgetPull(written.Job, written.Created)

	// Deploying the same version of a failed job retries it.
	sameVersion := written.Job.Template == before.Job.Template
	watch.Retried = sameVersion && s.Job.Schedule == "" && before.ShouldRetry()
	result, err := a.restartIfNeeded(ctx, c, s, before, written, watch)
	if err != nil {
		return api.Job{}, err
	}

	if s.changed {
		watch.Stored(result, watch.Now().Sub(startedAt))
	}
	return result.Job, nil
}

// put sends the service's job to the cluster, and verifies that it was stored with the uploaded secrets.
func (a *applier) put(ctx context.Context, c console.Client, s *rollout) (api.Written, error) {
	opts := a.plan.writeOptions(s.Job)
	if s.etag != "" { // stopping the job for a pre_start step changed its ETag
		opts.IfMatch = s.etag
	}

	written, err := a.plan.putOnFreePorts(ctx, c, s.Service, opts)
	if err != nil {
		return api.Written{}, err
	}
	preview.WarnOfPulledImage(a.report, s.Name, written)
	warnOfService(a.report, written.Warnings)
	return written, a.checkSecretVersions(s.Job, written.Job)
}

// hasChanged reports whether the deploy has changed the named job, given its versions before and after the write.
func (a *applier) hasChanged(name string, before, after api.Job) bool {
	if _, existed := a.plan.stored[name]; !existed {
		return true
	}
	if after.ETag != before.ETag {
		return true
	}

	// Handing a port or a domain to another service counts as a change, although that is a separate write.
	return a.plan.ports.releasedPort(name) || len(a.plan.movedDomains(name)) > 0 || len(a.plan.heldDomains[name]) > 0
}

// restartIfNeeded restarts a job that was just written, in the cases where writing it starts no new tasks. Examples are the
// retry of a failed job, and --force-recreate. It returns the result of the restart, or written if there was none.
func (a *applier) restartIfNeeded(ctx context.Context, c console.Client, s *rollout, oldStatus progress.Status,
	written api.Written, watch *progress.Job) (api.Written, error) {
	if oldStatus.Job.Name == "" { // the job is new
		return written, nil
	}

	job := written.Job
	if watch.Retried || a.needsRestart(ctx, c, s, oldStatus, job) {
		s.changed = true
		restarted, err := restartJob(ctx, c, job, watch.Retried, a.plan.recreates(s.Service))
		warnOfService(a.report, restarted.Warnings)
		return restarted, err
	}

	// Template is a hash of the task settings. If it has changed, the cluster replaces the tasks without a restart, except for those that
	// have it already. These are left over from before an unfinished update.
	keepsTasks := job.Template == oldStatus.Job.Template || oldStatus.Templates()[job.Template]
	if a.plan.recreates(s.Service) && keepsTasks {
		return a.recreateTasks(ctx, c, s, written)
	}
	return written, nil
}

// recreateTasks restarts a job to replace its tasks, unless its update is paused at the canaries.
func (a *applier) recreateTasks(ctx context.Context, c console.Client, s *rollout, written api.Written) (api.Written, error) {
	if isPausedAtCanary(written.Job) {
		a.observer.Observe(RecreateSkipped{Job: written.Job.Name})
		return written, nil
	}

	s.changed = true
	return c.Restart(ctx, written.Job.Name, api.WriteOptions{IfMatch: written.Job.ETag, Recreate: true})
}

// needsRestart reports whether the service's job needs an explicit restart after being written. It does if it was stopped, or if it had
// exited permanently, has no schedule, and gets no new tasks from the write.
func (a *applier) needsRestart(ctx context.Context, c console.Client, s *rollout, oldStatus progress.Status, written api.Job) bool {
	old := oldStatus.Job
	if written.ID != old.ID && written.Schedule == "" {
		return false // changing what a batch job runs creates a new run, which is not stopped
	}
	if oldStatus.Stopped() {
		return true
	}
	if !hasEndedForGood(old) || written.Schedule != "" || written.Template != old.Template {
		return false
	}

	// A migration that has succeeded is repeated only on request, or if it may have new input.
	if isComplete(old) && a.plan.hasDependent(s.Name, compose.Ended) {
		isRequested := a.opts.RerunCompleted || slices.Contains(a.plan.requestedServices, s.Name)
		return isRequested || a.mayHaveNewInput(ctx, c, written)
	}
	return true
}

// mayHaveNewInput reports whether an unchanged job could now do other work. Its spec does not show the content of a host path, the data
// of a database that was removed or stopped, or the image behind a tag without a digest. That image matters once another service starts
// new tasks from it.
func (a *applier) mayHaveNewInput(ctx context.Context, c console.Client, job api.Job) bool {
	if len(hostPaths(job)) > 0 {
		return true
	}

	return slices.ContainsFunc(a.plan.Services, func(other compose.Service) bool {
		if a.plan.isNewOrStopped(other.Job.Name) {
			return true
		}
		if job.Digest != "" || other.Job.Image != job.Image || other.Job.Name == job.Name {
			return false
		}

		planned, err := a.plan.dryRunService(ctx, c, &other)
		return err != nil || a.plan.getsNewTasks(other, planned)
	})
}

// restartJob restarts a job. A schedule only resumes. When a batch job is retried, it is stopped first, so that the restart does not repeat
// its completed tasks.
func restartJob(ctx context.Context, c console.Client, job api.Job, isRetry, recreate bool) (api.Written, error) {
	if isRetry && job.Type == api.BatchJob {
		if w, err := c.Stop(ctx, job.Name, api.WriteOptions{}); err != nil {
			return w, err
		}
	}
	return c.Restart(ctx, job.Name, api.WriteOptions{NoRun: job.Type == api.BatchJob, Recreate: recreate})
}

// checkSecretVersions verifies that the job as stored by the cluster uses the secret versions that this deploy uploaded. A mismatch means
// that the secret was changed concurrently.
func (a *applier) checkSecretVersions(requested, stored api.Job) error {
	for _, file := range requested.Spec().Secrets {
		uploaded := file.Version != "" && a.plan.hasValue(file.Secret)
		if uploaded && !slices.Contains(stored.Secrets, file) {
			return api.Errorf(api.Stale,
				"%s differs from the uploaded version, because secret %s changed during the deploy", file.Path, file.Secret).
				WithHint("to upload it again, repeat the deploy")
		}
	}
	return nil
}
