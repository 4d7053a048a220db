package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// awaitEarlier waits, up to timeout for each, until the migrations have ended that earlier deploys have left running: steps of pre_start,
// and services whose end others wait for. How they end does not matter, since each deploy runs its own. It keeps d.jobs current.
func (d *command) awaitEarlier(ctx context.Context, c cli.Client, timeout time.Duration) error {
	if d.dryRun {
		return nil
	}
	awaited, err := d.awaitedJobs(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot find the migrations of %s: %w", d.plan.Project, err)
	}
	w := cli.NewWaiter(d.env, c, timeout)
	waited := false
	for _, name := range slices.Sorted(maps.Keys(d.jobs)) {
		announce := func() {
			waited = true
			tell(w, "waiting for %s, which an earlier deploy has started. orch logs -f %[1]s · orch stop %[1]s ends it", name)
		}
		switch job := d.jobs[name]; {
		case awaited[name]:
			if err := awaitTries(ctx, w, name, announce); err != nil {
				return err
			}
		case job.Labels[api.LabelPreStartOf] != "" && !job.Attended && !hasEnded(ctx, w, job):
			announce()
			if end, err := awaitStep(ctx, w, job); end == stepMayRun {
				return err
			}
		}
	}
	if !waited {
		return nil
	}
	return d.readJobs(ctx, c)
}

// awaitedJobs returns the jobs that are awaited in the release which they have now. The files cannot tell, since they may have changed.
func (d *command) awaitedJobs(ctx context.Context, c cli.Client) (map[string]bool, error) {
	awaited := map[string]bool{}
	if d.lock == nil || len(d.jobs) == 0 {
		return awaited, nil
	}
	all, err := Releases(ctx, c, d.plan.Project, api.ReleaseQuery{})
	for _, r := range all {
		for _, s := range r.Services {
			if s.Active && isAwaited(r, s) {
				awaited[s.Service.Job] = true
			}
		}
	}
	return awaited, err
}

// isAwaited reports whether a service of r waits for the end of s.
func isAwaited(r api.ProjectRelease, s api.ReleasedService) bool {
	return slices.ContainsFunc(r.Services, func(o api.ReleasedService) bool { return o.Service.DependsOn[s.Service.Name] == compose.Ended })
}

// awaitTries waits until the programs of the named job have ended that run now, and calls announce if there are any. It does not wait for
// their restarts, since those of a migration that fails never end.
func awaitTries(ctx context.Context, w *progress.Waiter, name string, announce func()) error {
	var first []api.Task
	err := w.Poll(ctx, func(ctx context.Context) (bool, error) {
		tasks, err := w.Service.Tasks(ctx, api.TaskFilter{Job: name, All: true})
		if err != nil && api.CodeOf(err) != api.JobNotFound {
			return false, err
		}
		tasks = slices.DeleteFunc(tasks, func(t api.Task) bool {
			awaitsRestart := t.State == api.Starting && t.ExitCode != nil
			return !t.MayRun() || awaitsRestart
		})
		if first == nil && len(tasks) > 0 {
			first = tasks
			announce()
		}
		goesOn := func(t api.Task) bool {
			return slices.ContainsFunc(first, func(f api.Task) bool { return f.Attempt == t.Attempt && f.Restarts == t.Restarts })
		}
		return !slices.ContainsFunc(tasks, goesOn), nil
	})
	if err != nil {
		return leaveRunning(w, name, string(api.Running), err)
	}
	return nil
}
