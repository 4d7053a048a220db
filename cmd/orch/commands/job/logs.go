package job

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
		Short: "Show the logs of jobs and tasks",
		Long: `Show the logs of jobs and tasks. Lines from several tasks are sorted by time. A service's logs
include all earlier attempts that the nodes still have. A batch task's log is that of its last
attempt. Use web.0 for a task, or web.0@2 for one attempt.

--grep prints only the lines that contain a string, and -n then counts matching lines. Each node
searches its own logs, including a batch task's earlier attempts. As with journalctl, a
lowercase string matches any case: --grep error also finds ERROR.
For regular expressions, pipe the output to grep:
  orch logs web | grep -E 'time=[0-9]{4}'

--requests prints the access log instead: the requests that all nodes served for the jobs'
domains, or for all domains if no job is given. -n then applies per node.
The fields are: time, client, status, method, URL, duration, size, node, task, and error.

Missing logs get a note on stderr. If they belong to a current attempt, the exit code is 9,
except with -f. Without --raw, colours are removed and other control characters are escaped.`,
		Example: `  orch logs -f web
  orch logs -p shop
  orch logs --since 10m web.0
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
	f.BoolVarP(&l.Follow, "follow", "f", false, "follow log output, including new attempts of the tasks, until Ctrl-C")
	f.StringVarP(&l.Tail, "tail", "n", "", "the last `N` lines of each task, or all (default: all, but 100 with -f)")
	f.StringVar(&l.Since, "since", "", "lines since `TIME`: 10m (ago), 15:04, 2026-01-02T15:04, RFC 3339, or seconds since 1970")
	f.StringVar(&l.Until, "until", "", "lines until `TIME` (same formats as --since)")
	f.StringVar(&l.Grep, "grep", "", "show only lines that contain `TEXT`")
	f.BoolVarP(&l.Timestamps, "timestamps", "t", false, "print the time of each line")
	f.BoolVar(&l.Raw, "raw", false, "do not escape control characters")
	f.BoolVar(&l.NoPrefix, "no-prefix", false, "do not print the task before each line (also --no-log-prefix)")
	cli.AliasFlags(cmd, map[string]string{"no-log-prefix": "no-prefix"})
	f.BoolVar(&l.Requests, "requests", false, "show the access log of domains instead; required for -o")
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
		return exit.Usagef("missing job or task; usage: %s JOB|TASK...", cmd.CommandPath())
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
