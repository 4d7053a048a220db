package jobops

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

// Wait waits until each named job has reached goal, and prints its name to out. A timeout of 0 waits for ever.
func Wait(ctx context.Context, session console.Session, names []string, goal api.Goal, timeout time.Duration, out io.Writer) error {
	return session.Connect(ctx, func(ctx context.Context, c console.Client) error {
		if timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, timeout)
			defer cancel()
		}
		return waitForJobs(ctx, session.Env, c, names, goal, out)
	})
}

// waitForJobs waits until each named job has reached goal, and prints its name. Waiting for one after the other takes no longer than
// waiting for all at once. It returns exit code 6 if a job has failed for good, and 5 if one is late.
func waitForJobs(ctx context.Context, env *console.Env, c console.Client, names []string, goal api.Goal, out io.Writer) error {
	late, failed := false, false
	for _, name := range names {
		stopExplaining := jobview.ExplainWait(ctx, env, c, name, goal)
		job, reached, err := c.WaitJob(ctx, name, goal)
		stopExplaining()
		switch {
		case err != nil:
			return fmt.Errorf("cannot wait for %s: %w", name, err)
		case reached:
			if merelyRuns(job, goal) {
				env.Report().Warnf("%s is still running; to wait for completion, run: orch wait --for complete --timeout 0 %[1]s", name)
			}
			if _, err := fmt.Fprintln(out, name); err != nil {
				return err
			}
		default:
			state := "still exists"
			if job.Status != nil {
				state = jobview.StatusText(job)
			}
			late, failed = true, failed || job.Over()
			env.Report().Notef("%s is not %s: %s", name, goal, state)
			if goal != api.GoalGone && !errors.Is(ctx.Err(), context.Canceled) {
				console.NewWaiter(env, c, 0).PrintFailure(context.WithoutCancel(ctx), name) // the time of ctx may be up
			}
		}
	}

	switch {
	case !late:
		return nil
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	case failed:
		return exit.Status(exit.Failed)
	}
	return exit.Status(exit.Waiting)
}

// merelyRuns reports whether job, which has reached goal, is a batch job whose work is not done.
func merelyRuns(job api.Job, goal api.Goal) bool {
	return goal == api.GoalRunning && job.Type == api.BatchJob && job.Status != nil && job.Status.State != api.JobComplete
}
