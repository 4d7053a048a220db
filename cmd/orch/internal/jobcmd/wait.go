package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewWaitCommand returns the command orch wait.
func NewWaitCommand(env *cli.Env) *cobra.Command {
	var goal string
	var timeout time.Duration
	goals := cli.Words(api.Goals()...)
	cmd := &cobra.Command{
		Use:   "wait JOB...",
		Short: "Wait until jobs run, are complete or are gone",
		Long: `Wait until jobs run, are complete or are gone, and print the name of each that is.
It ends with exit code 5 if a job does not get there in time, and with 6 if a batch job
whose tasks run at most once has failed.

By default it waits only until a job runs, and for ten minutes. A step that needs the result
of a batch job has to follow --for complete --timeout 0.`,
		Example: `  orch run -d --type batch --name import -- import.sh && orch wait --for complete --timeout 0 import
  orch wait --for gone --timeout 30s web`,
		Args: cli.JobNames,
		RunE: func(cmd *cobra.Command, names []string) error {
			if err := cli.CheckChoice("--for", goal, goals...); err != nil {
				return err
			}
			return cli.WithClient(env, cmd, func(ctx context.Context, c cli.Client) error {
				if timeout > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, timeout)
					defer cancel()
				}
				return waitForJobs(ctx, env, c, names, api.Goal(goal))
			})
		},
	}
	cmd.Flags().StringVar(&goal, "for", string(api.GoalRunning), "`WHAT` to wait for: "+strings.Join(goals, ", "))
	cmd.Flags().DurationVar(&timeout, "timeout", 10*time.Minute, "stop waiting after that; 0 waits for ever")
	cli.CompleteFlag(cmd, "for", goals...)
	return cmd
}

// waitForJobs waits until each named job has reached goal, and prints its name. Waiting for one after the other takes no longer than
// waiting for all at once. It returns exit code 6 if a job has failed for good, and 5 if one is late.
func waitForJobs(ctx context.Context, env *cli.Env, c cli.Client, names []string, goal api.Goal) error {
	late, failed := false, false
	for _, name := range names {
		job, reached, err := c.WaitJob(ctx, name, goal)
		switch {
		case err != nil:
			return fmt.Errorf("cannot wait for %s: %w", name, err)
		case reached:
			if merelyRuns(job, goal) {
				fmt.Fprintf(env.Stderr, "warning: %s runs, and is not complete yet. To wait for its end: orch wait --for complete --timeout 0 %[1]s\n", name)
			}
			if _, err := fmt.Fprintln(env.Stdout, name); err != nil {
				return err
			}
		default:
			state := "still there"
			if job.Status != nil {
				state = jobview.StatusText(job)
			}
			late, failed = true, failed || job.Over()
			fmt.Fprintf(env.Stderr, "%s is not %s: %s\n", name, goal, output.Clean(state))
			if goal != api.GoalGone && !errors.Is(ctx.Err(), context.Canceled) {
				cli.NewWaiter(env, c, 0).PrintFailure(context.WithoutCancel(ctx), name) // the time of ctx may be up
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
