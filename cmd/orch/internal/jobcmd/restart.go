package jobcmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// NewRestartCommand returns the command orch restart.
func NewRestartCommand(env *cli.Env) *cobra.Command {
	var noRun, inPlace bool
	ch := &jobChange{
		env: env, verb: "restart",
		wait: func(ctx context.Context, j *progress.Job, before progress.Status) error {
			if noRun && before.Job.Schedule != "" {
				return nil
			}
			if before.Job.Type == api.BatchJob {
				return j.UntilReached(ctx, nil) // its new tasks have the same template
			}
			return j.UntilReached(ctx, before.Templates())
		},
	}
	ch.prepare = func(ctx context.Context, c cli.Client, names []string) error {
		return deploy.AwaitPreStart(ctx, c, cli.NewWaiter(env, c, time.Duration(ch.timeout)), names)
	}
	ch.write = func(ctx context.Context, c cli.Client, name string) (api.Written, error) {
		return ch.endTasks(ctx, name, func(ctx context.Context, name string, o api.WriteOptions) (api.Written, error) {
			o.NoRun = noRun
			w, err := c.Restart(ctx, name, o)
			if noRun && api.CodeOf(err) == api.BadQuery {
				return w, api.Errorf(api.NewerRelease, "the node runs an earlier release of orch, which resumes a schedule only with a run").
					WithHint("orch restart %s runs it now, and then at its times again", name)
			}
			return w, err
		})
	}
	cmd := ch.register(&cobra.Command{
		Use:   "restart JOB|TASK...",
		Short: "Start stopped jobs, or restart the tasks of running ones",
		Long: `Start stopped jobs, or replace the tasks of running jobs one after the other, and
wait until all run. A single task, such as web.2, is restarted in its container and keeps
its files. --in-place does that with each task of a job, as orch compose restart does.
It falls back to replacing them if one has ended, an update is under way, or --pull always
finds a newer image. With -d, it waits for all tasks but the last.
A stopped service waits for its pre_start step, if that still runs. A batch job whose
tasks run at most once (--restart no) starts over, with all its tasks. orch logs still
has what its last three runs before wrote, for a day, and orch ps --all how they ended.
So does a job with a schedule: it runs now, unless --no-run is given, and then at its times again.`,
		Example: "  orch restart web\n  orch restart --in-place web\n  orch restart web.2\n  orch restart -p shop",
		RunE: func(cmd *cobra.Command, args []string) error {
			tasks := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return !cli.IsTask(arg) })
			jobs := slices.DeleteFunc(slices.Clone(args), cli.IsTask)
			if len(tasks) == 0 || len(jobs) > 0 {
				if err := cli.JobNames(cmd, jobs); err != nil {
					return err
				}
			}
			if len(tasks) > 0 && ch.Format != "name" {
				return exit.Usagef("-o %s is not for tasks: orch inspect %s shows one", ch.Format, tasks[0])
			}
			if len(tasks) > 0 {
				if err := restartTasks(cmd, ch, tasks); err != nil {
					return err
				}
			}
			if len(jobs) == 0 {
				return nil
			}

			if inPlace {
				ch.inPlace = ch.restartInPlace
			}
			return ch.run(cmd, jobs)
		},
	})
	cmd.Flags().BoolVar(&noRun, "no-run", false, "let the schedule of a stopped job go on, and begin no run now")
	cmd.Flags().BoolVar(&inPlace, "in-place", false, "keep the containers of running tasks, and so their files outside volumes")
	return withProject(env, ch.withStopTimeout(cmd))
}

// restartTasks restarts the tasks one after the other, so that the rest can keep serving. It prints the ID of each when it runs
// again.
func restartTasks(cmd *cobra.Command, ch *jobChange, ids []string) error {
	if ch.stopTimeout != nil {
		return exit.Usagef("-t is for jobs: a single task such as %s restarts with the stop timeout of its job", ids[0])
	}
	return cli.WithClient(ch.env, cmd, func(ctx context.Context, c cli.Client) error {
		var errs cli.ErrorList
		for _, id := range ids {
			err := restartTask(ctx, ch, c, id)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil {
				errs = append(errs, err)
				continue
			}
			fmt.Fprintln(ch.env.Stdout, id)
		}
		return errs.OrNil()
	})
}

func restartTask(ctx context.Context, ch *jobChange, c cli.Client, id string) error {
	limited, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	t, err := c.RestartTask(limited, id)
	if err != nil {
		return fmt.Errorf("cannot restart %s: %w", id, err)
	}
	if ch.detach {
		return nil
	}
	t.ID = id // as it was given
	return cli.NewWaiter(ch.env, c, time.Duration(ch.timeout)).UntilRestarted(ctx, t)
}
