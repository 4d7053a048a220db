package job

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// NewStopCommand returns the command orch stop.
func NewStopCommand(env *console.Env) *cobra.Command {
	var project string
	ch := &changeFlags{env: env}
	cmd := ch.register(&cobra.Command{
		Use:     "stop JOB...",
		Short:   "Stop jobs without removing them",
		Long:    "Stop the tasks of jobs, and wait until they have exited. The jobs are kept, and their schedules are paused.\nTo start them again, use orch restart.",
		Example: "  orch stop web\n  orch stop -t 60 db\n  orch stop -p shop",
		RunE: func(cmd *cobra.Command, args []string) error {
			names, err := resolveJobs(env, cmd, project, args)
			if err != nil {
				return err
			}
			if err := ch.checkFormat(cmd); err != nil {
				return err
			}
			return ch.changer(cmd).Stop(cmd.Context(), names)
		},
	})
	cli.ProjectFlag(env, cmd, &project)
	return ch.withStopTimeout(cmd)
}
