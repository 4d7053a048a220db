package jobcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// NewRemoveCommand returns the command orch rm.
func NewRemoveCommand(env *cli.Env) *cobra.Command {
	var force, volumes, dryRun bool
	removal := &volumeRemoval{env: env}
	ch := &jobChange{
		env: env, verb: "remove", wait: untilGone,
		write: func(ctx context.Context, c cli.Client, name string) (api.Written, error) {
			if volumes {
				return removal.removeJob(ctx, c, name, api.WriteOptions{Force: force})
			}
			return c.Remove(ctx, name, api.WriteOptions{Force: force})
		},
	}
	cmd := ch.register(&cobra.Command{
		Use:        "rm JOB...",
		SuggestFor: []string{"delete", "remove", "down"},
		Short:      "Remove jobs and their tasks",
		Long:       "Remove jobs, and wait until their tasks have ended. Their named volumes stay, unless\n--volumes is given. That asks no question: it names what it deletes, as --dry-run does beforehand.\nExternal and adopted volumes always stay, as do those of other projects and those that the jobs\nonly read.\nA new job of that name runs where the removed one had its directories, for four weeks, or for\none if it was a batch job.",
		Example: `  orch rm web
  orch rm -p shop --volumes                              # all that orch deploy made, with its data
  orch jobs -q -f label=stage=test | xargs orch rm`,
	})
	cmd.Flags().BoolVarP(&force, "force", "f", false, "kill the tasks at once, without a stop signal")
	cmd.Flags().BoolVarP(&volumes, "volumes", "v", false,
		"also remove their named volumes with all data, and what orch deploy stored for them, unless other jobs use it")
	preview.DryRunFlag(cmd, &dryRun)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		removal.names = args
		if dryRun {
			return cli.WithTimeout(env, cmd, func(ctx context.Context, c cli.Client) error {
				return removal.dryRun(ctx, c, volumes)
			})
		}
		return ch.run(cmd, args)
	}

	// withProject turns no arguments into all jobs of the project, which hides that the whole project is meant.
	run := withProject(env, cmd).RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			removal.project = cmd.Flag("project").Value.String()
		}
		return run(cmd, args)
	}
	return cmd
}
