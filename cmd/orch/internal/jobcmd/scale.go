package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// A size is an argument of orch scale: the number of tasks that a job is to have or, if relative, how many to add (negative to
// remove).
type size struct {
	tasks    int
	relative bool
}

// NewScaleCommand returns the command orch scale.
func NewScaleCommand(env *cli.Env) *cobra.Command {
	var sizes map[string]size
	ch := &jobChange{
		env: env, verb: "scale",
		write: func(ctx context.Context, c cli.Client, name string) (api.Written, error) {
			if s := sizes[name]; !s.relative {
				return c.Scale(ctx, name, s.tasks, api.WriteOptions{})
			}
			return scaleBy(ctx, c, name, sizes[name].tasks)
		},
		wait: func(ctx context.Context, j *progress.Job, before progress.Status) error {
			return untilReached(ctx, j, before, nil)
		},
	}
	cmd := ch.register(&cobra.Command{
		Use:   "scale JOB=N... | JOB N",
		Short: "Set how many tasks jobs have",
		Long: `Set how many tasks jobs have, and wait until they run. Tasks that stay are not restarted.
With a sign, N is how many to add or to take away.`,
		Example: `  orch scale web=5 api=2
  orch scale web 5
  orch scale web=+1 api=-1`,
		RunE: func(cmd *cobra.Command, args []string) error {
			names, numbers, err := parseScale(cmd, args)
			if err != nil {
				return err
			}
			sizes = numbers
			return ch.run(cmd, names)
		},
	})
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		var unknown *pflag.NotExistError
		if errors.As(err, &unknown) {
			if n, notNumber := strconv.Atoi(unknown.GetSpecifiedShortnames()); notNumber == nil {
				return &exit.UsageError{Text: fmt.Sprintf("-%d looks like a flag", n),
					Hint: fmt.Sprintf("to take tasks away: orch scale JOB=-%d", n)}
			}
		}
		return cmd.Root().FlagErrorFunc()(cmd, err)
	})
	return cmd
}

// scaleBy adds more, which may be negative, to the number of tasks of a job. If somebody else changes the job at the same time, it
// tries again on top of that change.
func scaleBy(ctx context.Context, c cli.Client, name string, more int) (api.Written, error) {
	job, err := c.Job(ctx, name)
	if err != nil {
		return api.Written{}, err
	}
	for {
		n := job.Replicas + more
		if n < 0 || n > api.MaxReplicas {
			return api.Written{}, api.Errorf(api.Invalid, "it has %s, and can have from 0 to %d",
				output.Count(job.Replicas, "task"), api.MaxReplicas)
		}
		w, err := c.Scale(ctx, name, n, api.WriteOptions{IfMatch: job.ETag})
		var stale *api.Error
		if !errors.As(err, &stale) || stale.Code != api.Stale || stale.Current == nil {
			return w, err
		}
		job = *stale.Current
	}
}

// parseScale parses the arguments of orch scale, "web=5 api=+2" or "web 5", into the job names in order and the size of each.
func parseScale(cmd *cobra.Command, args []string) (names []string, sizes map[string]size, err error) {
	if len(args) == 2 && !strings.Contains(args[0], "=") && !strings.Contains(args[1], "=") {
		args = []string{args[0] + "=" + args[1]}
	}
	sizes = map[string]size{}
	for _, arg := range args {
		name, number, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, nil, exit.Usagef("%q is not JOB=N, as web=3", arg)
		}
		n, err := strconv.Atoi(number)
		if err != nil || n < -api.MaxReplicas || n > api.MaxReplicas {
			return nil, nil, exit.Usagef("%q: the number of tasks must be from 0 to %d", arg, api.MaxReplicas)
		}
		names = append(names, name)
		sizes[name] = size{n, strings.ContainsAny(number, "+-")}
	}
	return names, sizes, cli.JobNames(cmd, names)
}
