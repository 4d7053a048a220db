package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// awaitEarlier waits for migrations that earlier deploys left running, and reloads the jobs if it had to wait. A migration is a pre_start
// step, or a service that must complete before another starts. The timeout applies to each migration separately. A failed migration is not
// an error, because every deploy runs its own.
func (pl *planner) awaitEarlier(ctx context.Context, c console.Client, timeout time.Duration) error {
	if pl.opts.DryRun {
		return nil
	}

	awaited, err := pl.awaitedJobs(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot find the migrations of %s: %w", pl.plan.Project, err)
	}

	runner := newStepRunner(pl.observer, c, timeout)
	waited := false
	for _, name := range slices.Sorted(maps.Keys(pl.plan.stored)) {
		announce := func() {
			waited = true
			pl.observer.Observe(EarlierStepAwaited{Step: name})
		}
		switch job := pl.plan.stored[name]; {
		case awaited[name]:
			if err := runner.awaitCurrentRuns(ctx, name, announce); err != nil {
				return err
			}
		case job.Labels[api.LabelPreStartOf] != "":
			if err := runner.awaitEarlier(ctx, job, announce); err != nil {
				return err
			}
		}
	}

	if !waited {
		return nil
	}
	return pl.plan.readJobs(ctx, c)
}

// awaitedJobs returns the deployed jobs that act as migrations, meaning that another service waits for them to complete. It consults the
// release that each job currently runs, because the Compose files may have changed since.
func (pl *planner) awaitedJobs(ctx context.Context, c console.Client) (map[string]bool, error) {
	awaited := map[string]bool{}
	if !pl.releases.isRecording() || len(pl.plan.stored) == 0 {
		return awaited, nil
	}

	releases, err := Releases(ctx, c, pl.plan.Project, api.ReleaseQuery{})
	for _, r := range releases {
		for _, s := range r.Services {
			if s.Active && isAwaited(r, s) {
				awaited[s.Service.Job] = true
			}
		}
	}
	return awaited, err
}

// isAwaited reports whether any service in the release waits for the given service to complete.
func isAwaited(r api.ProjectRelease, s api.ReleasedService) bool {
	return slices.ContainsFunc(r.Services, func(o api.ReleasedService) bool { return o.Service.DependsOn[s.Service.Name] == compose.Ended })
}

// awaitCurrentRuns waits until the running tasks of the named job have exited, and calls announce if there are any. It does not wait
// for their restarts, since a failing migration restarts forever.
func (r stepRunner) awaitCurrentRuns(ctx context.Context, name string, announce func()) error {
	var initial []api.Task
	err := r.waiter.Poll(ctx, func(ctx context.Context) (bool, error) {
		tasks, err := r.waiter.Service.Tasks(ctx, api.TaskFilter{Job: name, All: true})
		if err != nil && api.CodeOf(err) != api.JobNotFound {
			return false, err
		}

		tasks = slices.DeleteFunc(tasks, func(t api.Task) bool {
			awaitsRestart := t.State == api.Starting && t.ExitCode != nil
			return !t.MayRun() || awaitsRestart
		})
		if initial == nil && len(tasks) > 0 {
			initial = tasks
			announce()
		}

		// Wait only for the executions seen first. A different attempt or restart count means that the task has exited since.
		stillRuns := func(t api.Task) bool {
			return slices.ContainsFunc(initial, func(f api.Task) bool { return f.Attempt == t.Attempt && f.Restarts == t.Restarts })
		}
		return !slices.ContainsFunc(tasks, stillRuns), nil
	})
	if err != nil {
		return r.leaveRunning(name, string(api.Running), err)
	}
	return nil
}

// AwaitPreStart waits until it is safe to start the named jobs. A stopped service must not start while one of its pre_start steps is
// running, because both may write to the same data. AwaitPreStart first waits for any deploy in progress, which may start further steps,
// and then for the steps themselves.
func (d Deployer) AwaitPreStart(ctx context.Context, c console.Client, names []string, timeout time.Duration) error {
	runner := newStepRunner(d.Observer, c, timeout)
	steps, err := stepsOfStopped(ctx, c, names)
	if err != nil || len(steps) == 0 {
		return err
	}

	for _, step := range steps {
		if err := runner.awaitDeploy(ctx, c, step.Project()); err != nil {
			return err
		}
	}

	// The deploy may have added or removed steps in the meantime.
	steps, err = stepsOfStopped(ctx, c, names)
	if err != nil {
		return err
	}

	for _, step := range steps {
		if err := runner.awaitEarlier(ctx, step, func() { d.Observer.Observe(EarlierStepAwaited{Step: step.Name}) }); err != nil {
			return err
		}
	}
	return nil
}

// stepsOfStopped returns the stored pre_start steps of each named job that is stopped. Batch jobs are always included, because a deploy
// runs their steps without stopping them if they are between runs.
func stepsOfStopped(ctx context.Context, c console.Client, names []string) (steps []api.Job, _ error) {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	jobs, err := c.Jobs(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot restart %s: %w", output.Shorten(strings.Join(names, ", "), 80), err)
	}

	for _, service := range jobs {
		if !slices.Contains(names, service.Name) || !isStopped(service) && service.Type != api.BatchJob {
			continue
		}
		for _, step := range jobs {
			if step.Labels[api.LabelPreStartOf] == service.Name && step.Project() == service.Project() {
				steps = append(steps, step)
			}
		}
	}
	return steps, nil
}

// awaitDeploy waits until the newest release of a project is no longer being deployed.
func (r stepRunner) awaitDeploy(ctx context.Context, c console.Client, project string) error {
	announced := false
	err := r.waiter.Poll(ctx, func(ctx context.Context) (bool, error) {
		all, err := Releases(ctx, c, project, api.ReleaseQuery{})
		if api.CodeOf(err) == api.NotSupported {
			return true, nil
		}

		deploying := len(all) > 0 && all[0].State == api.ReleaseDeploying
		if deploying && !announced {
			announced = true
			notices(r.observe).Notef("Waiting for the deploy of %s, which is running pre_start", project)
		}
		return !deploying, err
	})

	if errors.Is(err, progress.ErrTimeout) {
		notices(r.observe).Notef("Timed out after %s waiting for the deploy; nothing was started. For details: orch history -p %s",
			r.waiter.Timeout, project)
		return exit.Status(exit.Waiting)
	}
	return err
}

// awaitEarlier waits for a step from an earlier deploy to finish, and calls announce first if it has to wait. It returns an error only if
// the step may still be running, not if the step failed.
func (r stepRunner) awaitEarlier(ctx context.Context, step api.Job, announce func()) error {
	if step.Attended || r.hasEnded(ctx, step) { // an attended step only pulls an image
		return nil
	}

	announce()
	if end, err := r.await(ctx, step); end == stepMayRun {
		return err
	}
	return nil
}
