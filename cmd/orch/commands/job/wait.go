package job

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
)

// NewWaitCommand returns the command orch wait.
func NewWaitCommand(env *console.Env) *cobra.Command {
	var goal string
	var timeout time.Duration
	goals := cli.Words(api.Goals()...)
	cmd := &cobra.Command{
		Use:   "wait JOB...",
		Short: "Wait until jobs are running, complete or removed",
		Long: `Wait until jobs are running, complete or removed, and print each name when its job is ready.
The exit code is 5 on timeout, and 6 if a batch job has failed and will not be tried again.

By default, the command waits up to ten minutes for the jobs to be running. To wait for the
result of a batch job, use --for complete --timeout 0.`,
		Example: `  orch run -d --type batch --name import -- import.sh && orch wait --for \
    complete --timeout 0 import
  orch wait --for gone --timeout 30s web`,
		RunE: func(cmd *cobra.Command, names []string) error {
			names = cli.ResolveServices(env, cmd, names)
			if err := cli.JobNames(cmd, names); err != nil {
				return err
			}
			if err := cli.CheckChoice("--for", goal, goals...); err != nil {
				return err
			}
			return jobops.Wait(cmd.Context(), cli.NewSession(env, cmd), names, api.Goal(goal), timeout, env.Stdout)
		},
	}
	cmd.Flags().StringVar(&goal, "for", string(api.GoalRunning), "`WHAT` to wait for: "+strings.Join(goals, ", "))
	cmd.Flags().DurationVar(&timeout, "timeout", 10*time.Minute, "how long to wait; 0 means no timeout")
	cli.CompleteFlag(cmd, "for", goals...)
	return cmd
}
