package jobcmd

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
)

// NewLogsCommand returns the command orch logs.
func NewLogsCommand(env *console.Env) *cobra.Command {
	var l jobops.Logs
	var project string
	cmd := &cobra.Command{
		Use:   "logs JOB|TASK...",
		Short: "Print the output of tasks",
		Long: `Print the output of tasks. For a job, or several, the lines of all tasks are sorted by
time. web.0 is a task; web.0@2 is an earlier attempt at it, as long as its node has it.
If a job has gone back to its earlier version, the lines of the attempts that failed are there too.

--grep prints only the lines that have a text, and -n then counts only these. Each machine
searches its own logs, also those of attempts that have failed in the last day. As with
journalctl, a text without capitals is found in any case: --grep error also finds ERROR.
It is no regular expression; for one, give all lines to grep:
orch logs -n all web | grep -E 'time=[0-9]{4}'

--requests prints the access log instead: the requests that all machines have served at the
domains of the jobs, or at any domain if none is named. -n then counts those of each machine.
A line has: time, client, status, method, URL, duration, size, machine, task, and why it failed.

If a node cannot be reached, its lines are missing, and stderr says so. Unless --raw is given,
colours are left out, and other control characters are shown as escapes.`,
		Example: `  orch logs -f web
  orch logs -p shop
  orch logs -n all --since 10m web.0
  orch logs -f -p shop --grep "connection refused"
  orch logs --requests -f web`,
		RunE: func(cmd *cobra.Command, args []string) error {
			names, err := resolveNames(env, cmd, project, args)
			if err != nil {
				return err
			}
			if len(args) == 0 {
				l.Project = project
			}
			return hintAtAllServices(env, cmd, runLogs(env, cmd, l, names))
		},
	}
	f := cmd.Flags()
	f.BoolVarP(&l.Follow, "follow", "f", false, "go on with new lines, and new attempts of the tasks, until Ctrl-C")
	f.StringVarP(&l.Tail, "tail", "n", jobops.DefaultTail, "the last `N` lines of each task, or all")
	f.StringVar(&l.Since, "since", "", "lines since `TIME`: 10m (ago), 15:04, 2026-01-02T15:04, RFC 3339, or seconds since 1970")
	f.StringVar(&l.Until, "until", "", "lines until `TIME`, as --since")
	f.StringVar(&l.Grep, "grep", "", "only lines that have this `TEXT`")
	f.BoolVarP(&l.Timestamps, "timestamps", "t", false, "print the time of each line")
	f.BoolVar(&l.Raw, "raw", false, "print control characters as they are")
	f.BoolVar(&l.NoPrefix, "no-prefix", false, "do not print the task before each line (also --no-log-prefix)")
	cli.AliasFlags(cmd, map[string]string{"no-log-prefix": "no-prefix"})
	f.BoolVar(&l.Requests, "requests", false, "print the requests at domains instead; only these have -o")
	cli.OutputFlag(cmd, &l.Format)
	cli.ProjectFlag(env, cmd, &project)
	return cmd
}

func runLogs(env *console.Env, cmd *cobra.Command, l jobops.Logs, names []string) (err error) {
	if err := cli.CheckOutput(l.Format); err != nil {
		return err
	}
	if _, err := l.Options(env.Now()); err != nil { // a wrong flag is reported before a wrong name
		return err
	}
	if len(names) == 0 && !l.Requests {
		return exit.Usagef("a job or task is missing: %s JOB|TASK...", cmd.CommandPath())
	}

	names = slices.Clone(names)
	for i, name := range names {
		names[i], err = cli.TaskOrJob(env, cmd, name)
		if err != nil {
			return err
		}
	}

	return l.Print(cmd.Context(), cli.NewSession(env, cmd), names)
}
