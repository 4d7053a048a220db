package jobcmd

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
		Short: "Wait until jobs run, are complete or are gone",
		Long: `Wait until jobs run, are complete or are gone, and print the name of each that is.
It ends with exit code 5 if a job does not get there in time, and with 6 if a batch job
whose tasks run at most once has failed.

By default it waits only until a job runs, and for ten minutes. A step that needs the result
of a batch job has to follow --for complete --timeout 0.`,
		Example: `  orch run -d --type batch --name import -- import.sh && orch wait --for complete --timeout 0 import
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
	cmd.Flags().DurationVar(&timeout, "timeout", 10*time.Minute, "stop waiting after that; 0 waits for ever")
	cli.CompleteFlag(cmd, "for", goals...)
	return cmd
}
