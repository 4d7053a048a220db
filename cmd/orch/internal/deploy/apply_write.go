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

// write stores the job of s, and restarts it if it was stopped, has ended for good or has failed. It returns the template hashes of
// the running tasks that have to be replaced.
func (a *applier) write(ctx context.Context, c console.Client, s *rollout, j *progress.Job) (old map[string]bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	var before progress.Status
	_, exists := a.plan.stored[s.Job.Name]
	if exists {
		before, err = progress.StatusOf(ctx, c, s.Job.Name)
		if err != nil {
			return nil, err
		}
		j.After(before)
	}

	if a.rolledBackAfterSecretChange(before.Job) {
		j.Before = before.Job.RolledBack.From // the wait reports that
		return nil, nil
	}

	s.KeepReservation(a.plan.stored[s.Job.Name])
	asked := j.Now()
	o := a.plan.writeOptions(s.Job)
	o.IfMatch = cmp.Or(s.etag, o.IfMatch)
	w, err := a.plan.ports.put(ctx, c, a.plan.withDomainsKept(s.Job), o)
	if err == nil {
		err = a.checkSent(s.Job, w.Job)
	}
	if err != nil {
		return nil, err
	}

	s.changed = !exists || w.Job.ETag != before.Job.ETag || a.plan.ports.releasedPort(s.Job.Name) || len(a.plan.movedDomains(s.Job.Name)) > 0
	j.Retried = a.mayRetry(s.Job) && w.Job.Template == before.Job.Template && before.ShouldRetry()
	a.notes.forgetPull(w.Job)
	w, err = a.restartIfDue(ctx, c, s, before, w, j)
	if err != nil {
		return nil, err
	}

	if s.changed {
		j.Stored(w, j.Now().Sub(asked))
	}

	j.Timeout = a.opts.Timeout.ForRollout(w.Job)
	if !exists || w.Job.Type == api.BatchJob {
		return nil, nil
	}

	old = before.Templates()
	maps.Copy(old, s.replaces)
	delete(old, w.Job.Template)
	s.changed = s.changed || len(old) > 0 || a.plan.followed[s.Job.Name] // one of its secrets has changed
	return old, nil
}

// restartIfDue restarts the job of s, which had the status before and was written as w, if the write alone does not bring the tasks
// that the command wants. It returns the last write.
func (a *applier) restartIfDue(ctx context.Context, c console.Client, s *rollout, before progress.Status, w api.Written,
	j *progress.Job) (api.Written, error) {
	if before.Job.Name == "" {
		return w, nil
	}

	if j.Retried || s.staysDown(before, w.Job) {
		s.changed = true
		if a.plan.purpose == toRollBack && w.Job.Schedule != "" { // a rollback resumes the schedule, and begins no run
			return c.Restart(ctx, w.Job.Name, api.WriteOptions{NoRun: true})
		}
		return restartJob(ctx, c, w.Job, j.Retried)
	}

	if !a.plan.recreates(s.Service) || w.Job.Template != before.Job.Template {
		return w, nil
	}
	if w.Job.Update.Canary > 0 {
		a.observer.Observe(RecreateSkipped{Job: w.Job.Name})
		return w, nil
	}

	s.changed = true
	return c.Restart(ctx, w.Job.Name, api.WriteOptions{IfMatch: w.Job.ETag})
}

// staysDown reports whether the job of s, which had the status before, needs a restart to run after it was written.
func (s *rollout) staysDown(before progress.Status, written api.Job) bool {
	if written.ID != before.Job.ID && written.Schedule == "" {
		return false // a changed batch job is a new one, which is not stopped
	}
	return before.Stopped() || isOver(before.Job) && !s.changed && s.Job.Schedule == ""
}

// restartJob starts a job again. One that is retried keeps its complete tasks complete, since it is stopped first.
func restartJob(ctx context.Context, c console.Client, job api.Job, retried bool) (api.Written, error) {
	if retried && job.Type == api.BatchJob {
		if w, err := c.Stop(ctx, job.Name, api.WriteOptions{}); err != nil {
			return w, err
		}
	}
	return c.Restart(ctx, job.Name, api.WriteOptions{})
}

// mayRetry reports whether job exists, and is restarted if it has failed. A rollback does not repeat a scheduled run.
func (a *applier) mayRetry(job api.Job) bool {
	_, exists := a.plan.stored[job.Name]
	return exists && (a.plan.purpose != toRollBack || job.Schedule == "")
}

// checkSent returns an error if the job that was stored for sent lacks one of the values that this deploy has sent for it.
func (a *applier) checkSent(sent, stored api.Job) error {
	for _, f := range sent.Spec().Secrets {
		ours := f.Version != "" && slices.ContainsFunc(a.plan.Values, func(v compose.Value) bool { return v.Name == f.Secret })
		if ours && !slices.Contains(stored.Secrets, f) {
			return api.Errorf(api.Stale,
				"%s differs from the uploaded version, because secret %s changed during the deploy", f.Path, f.Secret).
				WithHint("to upload it again, run: orch deploy")
		}
	}
	return nil
}

// rolledBackAfterSecretChange reports whether job has got its new files from setSecrets, and has gone back before deploy came to write it.
func (a *applier) rolledBackAfterSecretChange(job api.Job) bool {
	return job.RolledBack != nil && a.plan.followed[job.Name] && !a.opts.Detach
}
